import TestSupport
import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

@testable import Grapevine

/// Collects the reasons in the log records about elections.
private final class LeaderLog: LogSink {
  let minimumLevel: LogLevel = .info
  private let fields: Locked<[LogRecord.Field]> = Locked([])

  var reasons: [String] { fields.withLock { $0.filter { $0.name == "reason" }.map(\.value) } }

  func log(_ record: LogRecord) {
    if record.fields.first?.name == "election" { fields.withLock { $0 += record.fields } }
  }
}

@Suite(.inTurn, .timeLimit(.minutes(5))) struct LeaderTests {
  private let terms = Locked<[(name: String, epoch: UInt64)]>([])
  private var names: [String] { terms.withLock { $0.map(\.name) } }

  private func stand(in cluster: TestCluster, majorityOf: Int? = nil) {
    cluster.run { node in
      try await node.lead("cron", majorityOf: majorityOf) { lock in
        terms.withLock { $0.append((node.name, lock.epoch)) }
        try await Task.sleep(for: .seconds(3_600))
      }
    }
  }

  private func agreedLeader(in cluster: TestCluster, not former: String? = nil) async throws
    -> String
  {
    let leaders = try await cluster.until(
      cluster.nodes.map { $0.leader(of: "cron")?.name },
      timeout: testTimeout
    ) {
      $0[0] != nil && $0[0] != former && Set($0 + [names.last]).count == 1
    }
    return try #require(leaders[0])
  }

  @Test func `The leader stays the same while members join, leave and change shard state`()
    async throws
  {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      stand(in: cluster)
      #expect(try await agreedLeader(in: cluster) == "node-1")
      for number in 2...6 {
        let node = try await cluster.add()
        try await node.changeShardState(
          to: .participant,
          weight: 100 * number,
          timeout: testTimeout
        )
        // Acquiring a lock proves that the new node's grace period is over.
        try await node.withLocks(prefix: "\(number)") { _ = try await $0.lock("key") }
        if number % 2 == 0 { try await node.leave() }
      }
      #expect(try await agreedLeader(in: cluster) == "node-1")
      #expect(names == ["node-1"])
    }
  }

  @Test func `A leader that announces its leave hands over, and its call returns`() async throws {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (first, second) = (cluster.nodes[0], cluster.nodes[1])
      var leaders = second.leaders(of: "cron").makeAsyncIterator()
      #expect(await leaders.next() == .some(nil))
      async let leading: Void = first.lead("cron") { _ in try await Task.sleep(for: testTimeout) }
      #expect(await leaders.next()??.name == "node-1")
      async let standing: Void = second.lead("cron") { _ in try await Task.sleep(for: testTimeout) }
      try first.announceLeaving()
      try await leading
      while let leader = await leaders.next(), leader?.name != "node-2" { #expect(leader == nil) }
      try await second.leave()
      try await standing
      second.close()
      #expect(await leaders.next() == .none)
    }
  }

  @Test func `A leader resigns when its work returns or throws`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let node = cluster.nodes[0]
      try await node.lead("cron") { lock in terms.withLock { $0.append(("", lock.epoch)) } }
      #expect(node.leader(of: "cron") == nil)
      await #expect(throws: JoinFailure.busy) {
        try await node.lead("cron") { lock in
          terms.withLock { $0.append(("", lock.epoch)) }
          throw JoinFailure.busy
        }
      }
      #expect(terms.withLock { $0.count == 2 && $0[0].epoch < $0[1].epoch })
    }
  }

  @Test func `Candidates whose work fails take turns`() async throws {
    try await withTestCluster(size: 3, configure: stopTimers) { cluster in
      cluster.run { node in
        while !Task.isCancelled {
          try? await node.lead("cron") { lock in
            terms.withLock { $0.append((node.name, lock.epoch)) }
            try await cluster.until(
              cluster.nodes.allSatisfy(Self.seesThreeCandidates),
              timeout: testTimeout
            ) { $0 }
            throw JoinFailure.busy
          }
        }
      }
      let leaders = try await cluster.until(names, timeout: testTimeout) { $0.count > 7 }
      #expect(Set(leaders[2..<5]).count == 3 && leaders[2..<5] == leaders[5..<8])
    }
  }

  private static func seesThreeCandidates(_ node: Node) -> Bool {
    let ring = node.runtime.inspectEngine {
      $0.snapshot(of: LockScope(prefix: "leader/cron"), now: $1)
    }
    let lists = ring.members.compactMap { RingAnnouncement($0.announcement.value) }
    return lists.count(where: \.header.isReady) == 3
      && lists.flatMap(\.locks).map(\.state) == [.held]
  }

  @Test(arguments: [0, 1 << 60, UInt64.max])
  func `A leader that renews its lock gets a higher epoch`(minimum: UInt64) async throws {
    let log = LeaderLog()
    try await withTestCluster(size: 1) {
      stopTimers(&$0)
      $0.logSink = log
    } _: { cluster in
      try await cluster.nodes[0].lead("cron") { lock in
        terms.withLock { $0.append(("", lock.epoch)) }
        if names.count == 1 { lock.renew(above: minimum) }
      }
      let epochs = terms.withLock { $0.map(\.epoch) }
      try #require(epochs.count == 2)
      #expect(epochs[0] < epochs[1] && (epochs[1] > 1 << 60) == (minimum == 1 << 60))
      try await cluster.until(log.reasons, timeout: testTimeout) {
        $0 == ["the work asked for a new epoch", "the work returned"]
      }
    }
  }

  @Test(.slow) func `With a majority, a leader that is cut off stops and logs why`() async throws {
    let log = LeaderLog()
    try await withTestCluster(size: 3) {
      tolerateStalls(&$0)
      $0.gossip.interval = .milliseconds(300)
      $0.logSink = log
    } _: { cluster in
      stand(in: cluster, majorityOf: 3)
      let leader = try cluster.node(named: try await agreedLeader(in: cluster))
      cluster.cut([leader])
      try await cluster.until(log.reasons, timeout: testTimeout) {
        $0.contains("the node no longer reaches a majority") && leader.metrics.heldLockCount == 0
      }
      let count = names.count
      cluster.heal()
      try await cluster.until(names.count, timeout: testTimeout) { $0 >= max(2, count) }
      #expect(terms.withLock { $0[0].epoch < $0[1].epoch })
    }
  }

  @Test(arguments: [-1, 0, 65]) func `A majority out of range is refused`(size: Int) async throws {
    try await withTestCluster(size: 1) { cluster in
      let error = await #expect(throws: NodeError.self) {
        try await cluster.nodes[0].lead("cron", majorityOf: size) { _ in }
      }
      #expect(error?.code == .invalidChange && error?.value == "majorityOf: \(size)")
    }
  }

  @Test func `After the leader crashes, a new one takes over with a higher epoch`() async throws {
    try await withTestCluster(size: 3, configure: stopTimers) { cluster in
      stand(in: cluster)
      let first = try await agreedLeader(in: cluster)
      let epoch = try #require(terms.withLock { $0.last?.epoch })
      cluster.crash(try cluster.node(named: first))
      _ = try await agreedLeader(in: cluster, not: first)
      #expect(terms.withLock { $0.last?.epoch } ?? 0 > epoch)
    }
  }

  @Test(.slow) func `With minorityWait, each side of a partition has a leader, until it heals`()
    async throws
  {
    let waits: @Sendable (inout Node.Configuration) -> Void = {
      $0.gossip.minorityWait = .seconds(1)
    }
    try await withTestCluster(size: 3, configure: waits) { cluster in
      stand(in: cluster)
      let first = try await agreedLeader(in: cluster)
      cluster.cut([try #require(cluster.nodes.first { $0.name != first })])
      func leaders() -> Set<String?> { Set(cluster.nodes.map { $0.leader(of: "cron")?.name }) }
      try await cluster.until(leaders(), timeout: testTimeout) {
        $0.count == 2 && !$0.contains(nil)
      }
      cluster.heal()
      try await cluster.until(cluster.nodes.map { $0.metrics.heldLockCount }, timeout: testTimeout)
      {
        $0.sorted() == [0, 0, 1] && leaders().count == 1
      }
    }
  }

  @Test func `The last of three leads once its missing voters are given up`() async throws {
    try await withTestCluster(size: 3, configure: keepConnections) { cluster in
      stand(in: cluster)
      try await cluster.untilAllVote()
      let node = cluster.nodes[0]
      cluster.cut([node])
      try await eventually("the node is alone") { node.liveMemberCount == 1 }
      try await eventually("nobody leads") { node.leader(of: "cron") == nil }
      for other in cluster.nodes.dropFirst() { other.close() }
      #expect(try await node.abandonMissingVoters() == ["node-2", "node-3"])
      try await eventually("the node leads") { node.leader(of: "cron")?.isSelf == true }
    }
  }
}
