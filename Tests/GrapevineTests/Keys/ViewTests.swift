import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct ViewTests {
  private let load = ClusterKey<Int>("load")
  private let users = ClusterKey<String>("user/")

  @Test func `A view reflects the node's own changes immediately`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      try node.set(load, 1)
      try node.set("load/other", 9)
      let view = node.view(of: load)
      #expect("\(view.current)" == "[load=1 at node-1]")
      try node.set(load, 2)
      #expect(view.current.values == [2])
      try node.delete(load)
      #expect(view.current.isEmpty)
    }
  }

  @Test func `A view yields the current snapshot, then a key's expiry, and ends with the node`()
    async throws
  {
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      try node.set(load, 1)
      var snapshots = node.view(of: load).makeAsyncIterator()
      #expect(await snapshots.next()?.values == [1])
      try node.set(load, 1, timeToLive: .milliseconds(20))
      // The new time to live is a change of its own.
      var values = await snapshots.next()?.values
      if values == [1] { values = await snapshots.next()?.values }
      #expect(values == [])
      Task { node.close() }
      #expect(await snapshots.next()?.values == nil)
    }
  }

  @Test func `A member is removed from all views when it announces that it is leaving`()
    async throws
  {
    try await withTestCluster(size: 3, configure: tolerateStalls) { cluster in
      let nodes = cluster.nodes
      for (index, node) in nodes.enumerated() { try node.set(load, index) }
      let views = nodes.map { $0.view(of: load) }
      for view in views {
        try await cluster.until(view.current.values, timeout: testTimeout) { $0 == [0, 1, 2] }
      }
      try nodes[1].announceLeaving()
      #expect(views[1].current.values == [0, 2])
      for await snapshot in views[0] where snapshot.values == [0, 2] { break }
      #expect(nodes[0].member(named: "node-2")?.isLive == true)
    }
  }

  @Test func `A view of all live members keeps a member until it has left`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (first, last) = (cluster.nodes[0], cluster.nodes[1])
      let online = first.view(withPrefix: users, among: .live)
      try last.set(users["bob"], "desk")
      try last.announceLeaving()
      try last.set(users["eve"], "phone")
      try await last.waitForReplication(timeout: testTimeout)
      #expect(
        online.current.keys == ["bob", "eve"] && first.view(withPrefix: users).current.isEmpty
      )
      try await last.leave()
      try await cluster.until(online.current, timeout: testTimeout) { $0.isEmpty }
    }
  }

  @Test func `A member that is down leaves the view, and returns with its keys`() async throws {
    try await withTestCluster(size: 3, configure: detectSilenceQuickly) { cluster in
      let (first, last) = (cluster.nodes[0], cluster.nodes[2])
      let online = first.view(withPrefix: users)
      try first.set(users["bob"], "phone")
      for name in ["bob", "eve"] { try last.set(users[name], "desk") }
      try await cluster.until(online.current, timeout: testTimeout) { $0.count == 3 }
      cluster.cut([last])
      let apart = try await cluster.until(online.current, timeout: testTimeout) { $0.count == 1 }
      #expect(apart.keys == ["bob"] && apart["eve"].isEmpty)
      cluster.heal()
      let whole = try await cluster.until(online.current, timeout: testTimeout) { $0.count == 3 }
      #expect(whole.keys == ["bob", "eve"])
      #expect(whole["bob"].map(\.member.name) == ["node-1", "node-3"])
      #expect(whole.changes(since: apart).added.map(\.key) == ["bob", "eve"])
    }
  }

  @Test func `A value that doesn't decode is skipped and counted, and logged once`() async throws {
    let sink = WarningSink()
    try await withTestCluster(size: 1, configure: { $0.logSink = sink }) { cluster in
      let node = cluster.nodes[0]
      let view = node.view(withPrefix: load)
      for (value, expected) in [("1", [1]), ("one", []), ("two", []), ("3", [3])] {
        try node.set("load", value)
        #expect(view.current.values == expected)
      }
      #expect(node.metrics.undecodableValueCount == 2)
      try await cluster.until(sink.lines, timeout: testTimeout) { !$0.isEmpty }
      #expect(sink.lines.count == 1 && sink.lines[0].hasSuffix("reason=it is not a valid Int"))
    }
  }

  @Test(arguments: [4_098, 4_099])
  func `A view reports every change after a long time without reads`(count: Int) async throws {
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      for name in ["kept", "gone"] { try node.set(users[name], "") }
      let view = node.view(withPrefix: users)
      let before = view.current
      try node.delete(users["gone"])
      try node.update((1..<count).map { try .set(users["\($0)"], to: "") })
      let changes = view.current.changes(since: before)
      #expect(changes.added.count == count - 1 && changes.removed.map(\.key) == ["gone"])
    }
  }

  @Test func `Snapshots match a dictionary model under random changes`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let (node, numbers) = (cluster.nodes[0], ClusterKey<Int>("n/"))
      let view = node.view(withPrefix: numbers)
      var random = SeededRandom(seed: 1)
      var model: [String: Int] = [:]
      for round in 0..<40 {
        let (snapshotBefore, before) = (view.current, model)
        var touched: Set<String> = []
        for _ in 0..<[1, 3, 150][round % 3] {
          let key = "\(random.below(500))"
          guard touched.insert(key).inserted else { continue }
          // The view grows in the first half, and shrinks in the second.
          model[key] = random.below(8) < (round < 20 ? 7 : 1) ? round : nil
          try node.update([model[key].map { .set("n/" + key, to: $0) } ?? .delete(key: "n/" + key)])
        }
        let (snapshot, keys) = (view.current, model.keys.sorted())
        #expect(snapshot.keys == keys && snapshot.indices.map { snapshot[$0].key } == keys)
        #expect(touched.allSatisfy { snapshot[$0].first?.value == model[$0] })
        let changes = snapshot.changes(since: snapshotBefore)
        #expect(changes.added.map(\.key) == touched.filter { model[$0] != nil }.sorted())
        #expect(changes.removed.map(\.key) == touched.filter { before[$0] != nil }.sorted())
      }
    }
  }
}

final class WarningSink: LogSink {
  let minimumLevel = LogLevel.warning
  private let records = Locked<[LogRecord]>([])

  func log(_ record: LogRecord) { records.withLock { $0.append(record) } }

  var lines: [String] { records.withLock { $0 }.map { "\($0)" }.filter { $0.contains("decode") } }
}

/// A seeded random number generator.
struct SeededRandom {
  var seed: UInt64

  mutating func below(_ bound: Int) -> Int {
    seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return Int(seed >> 33) % bound
  }
}
