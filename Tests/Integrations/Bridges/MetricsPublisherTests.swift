import Grapevine
import GrapevineSwiftMetrics
import MetricsTestKit
import Testing

/// Tests of publishing a node's metrics to swift-metrics.
@Suite(.timeLimit(.minutes(1))) struct MetricsPublisherTests {
  /// A metric name with its labels, whose order matters.
  private struct Series: Hashable {
    let name: String
    let labels: [String]

    init(_ name: String, _ labels: [(String, String)]) {
      self.name = name
      self.labels = labels.map { "\($0)=\($1)" }
    }
  }

  private let system = TestMetrics()

  private func series(
    _ kind: MetricFamily.Kind,
    of node: Node,
    with labels: [(String, String)] = []
  ) -> [Series: Double] {
    var values: [Series: Double] = [:]
    for family in node.metrics.families where family.kind == kind {
      for sample in family.samples {
        let all = labels + sample.labels.map { ($0.name, $0.value) }
        values[Series(family.name, all)] = sample.value
      }
    }
    return values
  }

  private func values(of counters: [TestCounter]) -> [Series: Double] {
    Dictionary(
      uniqueKeysWithValues: counters.map {
        (Series($0.label, $0.dimensions), Double($0.totalValue))
      }
    )
  }

  private func values(of meters: [TestMeter]) -> [Series: Double] {
    Dictionary(
      uniqueKeysWithValues: meters.map {
        (Series($0.label, $0.dimensions), $0.lastValue ?? .nan)
      }
    )
  }

  private var isEmpty: Bool { system.counters.isEmpty && system.meters.isEmpty }

  private func makePair() async throws -> (Node, Node) {
    let a = try Node(quickConfiguration("a"))
    let b = try Node(quickConfiguration("b"))
    try await b.join([a.address.description])
    #expect(try await holds { a.liveMemberCount == 2 })
    return (a, b)
  }

  @Test func `counter totals match the node's counters after repeated publishing`()
    async throws
  {
    let (a, b) = try await makePair()
    let publisher = MetricsPublisher(a, factory: system)
    for round in 1...3 {
      try b.set("round", "\(round)")
      #expect(try await holds { a.text(of: "round", member: "b") == "\(round)" })
      await publisher.publish()
    }
    let published = system.counters
    let packets = try system.expectCounter("grapevine_packets_total", [("direction", "in")])
    b.close()
    // Closing the node freezes its counters.
    a.close()
    await publisher.publish()
    let sums = values(of: published)
    #expect(sums == series(.counter, of: a))
    #expect(sums.count > 60 && sums[Series("grapevine_flaps_total", [])] == 0)
    #expect(packets.totalValue > 0 && packets.values.allSatisfy { $0 >= 0 })
    #expect(packets.values.count == 4)
  }

  @Test func `gauges have current values, and a member's gauges disappear when it leaves`()
    async throws
  {
    let (a, b) = try await makePair()
    let publisher = MetricsPublisher(a, labels: ["cluster": "eu"], factory: system)
    await publisher.publish()
    let cluster = ("cluster", "eu")
    var told = values(of: system.meters)
    // More series for the other member can appear with each heartbeat.
    #expect(Set(told.keys).isSubset(of: series(.gauge, of: a, with: [cluster]).keys))
    let live = Series("grapevine_members", [cluster, ("state", "live")])
    let version = Series("grapevine_peer_version", [cluster, ("peer", "b")])
    #expect(told[live] == 2 && told[version] == 0)
    try b.set("key", "value")
    #expect(try await holds { a.stateVersion(ofMember: "b") == 1 })
    await publisher.publish()
    #expect(values(of: system.meters)[version] == 1)
    try await b.leave()
    b.close()
    #expect(try await holds { a.liveMemberCount == 1 })
    await publisher.publish()
    let published = system.meters
    // Closing the node freezes its gauges.
    a.close()
    await publisher.publish()
    told = values(of: published)
    #expect(told[live] == 1 && told[version] == nil)
    #expect(told == series(.gauge, of: a, with: [cluster]))
  }

  @Test func `a closed node's metrics are destroyed, and other nodes' metrics remain`()
    async throws
  {
    let (a, b) = try await makePair()
    defer { b.close() }
    let closed = MetricsPublisher(a, labels: ["of": "a"], factory: system)
    let other = MetricsPublisher(b, labels: ["of": "b"], factory: system)
    await closed.publish()
    await other.publish()
    a.close()
    for _ in 1...2 {
      await closed.publish()
      #expect(!system.counters.isEmpty && !system.meters.isEmpty)
      let labels = system.counters.map(\.dimensions) + system.meters.map(\.dimensions)
      #expect(labels.allSatisfy { $0[0] == ("of", "b") })
    }
  }

  @Test func `the publishing task destroys a closed node's metrics and runs until canceled`()
    async throws
  {
    let node = try Node(quickConfiguration("a"))
    let publisher = MetricsPublisher(node, factory: system)
    let (ends, keeper) = AsyncStream.makeStream(of: Bool.self)
    let task = Task {
      await publisher.run(every: .milliseconds(1))
      keeper.yield(Task.isCancelled)
    }
    #expect(try await holds { !isEmpty })
    node.close()
    #expect(try await holds { isEmpty })
    task.cancel()
    #expect(await ends.first { _ in true } == true)
  }

  @Test func `no series has duplicate label names`() async throws {
    let (a, b) = try await makePair()
    defer { a.close() }
    defer { b.close() }
    let publisher = MetricsPublisher(
      a,
      labels: ["node": "web-1", "a-b": "1", "a.b": "2"],
      factory: system
    )
    await publisher.publish()
    let all = system.counters.map(\.dimensions) + system.meters.map(\.dimensions)
    #expect(all.allSatisfy { Set($0.map(\.0)).count == $0.count })
    #expect(
      all.allSatisfy { $0.prefix(2).map { "\($0)=\($1)" } == ["exported_node=web-1", "a_b=2"] }
    )
    let info = try #require(system.meters.first { $0.label == "grapevine_node_info" })
    #expect(info.dimensions.contains { $0 == ("node", "a") })
  }

  @Test func `quotes and control characters in label values are percent-encoded`() async throws {
    let a = try Node(quickConfiguration("a"))
    defer { a.close() }
    let names = ["b\"", "b%22", "\\b\n\u{7F}", "bé"]
    let others = try names.map { try Node(quickConfiguration($0)) }
    for other in others { try await other.join([a.address.description]) }
    #expect(try await holds { a.liveMemberCount == 5 })
    let publisher = MetricsPublisher(a, labels: ["said": "\"\t"], factory: system)
    await publisher.publish()
    let told = system.meters.filter { $0.label == "grapevine_peer_version" }
      .map { $0.dimensions.map(\.1) }
    #expect(
      Set(told) == Set(["b%22", "b%2522", "%5Cb%0A%7F", "bé"].map { ["%22%09", $0] })
    )
    #expect(told.count == 4)
    for other in others { other.close() }
  }

  @Test func `metrics that the filter rejects are not published`() async throws {
    let (a, b) = try await makePair()
    defer { a.close() }
    defer { b.close() }
    let publisher = MetricsPublisher(a, factory: system) { !$0.hasPrefix("grapevine_peer_") }
    await publisher.publish()
    #expect(a.metrics.families.contains { $0.name == "grapevine_peer_version" })
    #expect(!system.meters.isEmpty && !system.counters.isEmpty)
    #expect(!system.meters.contains { $0.label.hasPrefix("grapevine_peer_version") })
  }

  @Test func `run publishes immediately, then periodically, and once more when canceled`()
    async throws
  {
    let (a, b) = try await makePair()
    defer { a.close() }
    defer { b.close() }
    let publisher = MetricsPublisher(a, factory: system)
    let quick = Task { await publisher.run(every: .milliseconds(1)) }
    #expect(try await holds { system.counters.first.map { $0.values.count > 3 } ?? false })
    quick.cancel()
    await quick.value
    system.reset()
    let slow = MetricsPublisher(a, factory: system)
    let task = Task { await slow.run(every: .seconds(3_600)) }
    #expect(try await holds { !system.meters.isEmpty })
    task.cancel()
    await task.value
    // The node is still running, so the last values remain.
    #expect(!isEmpty && system.counters.allSatisfy { $0.values.count == 2 })
  }
}
