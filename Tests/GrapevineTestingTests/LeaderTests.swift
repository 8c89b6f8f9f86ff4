import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct LeaderTests {
  private let terms = Locked<[(name: String, epoch: UInt64)]>([])
  private var names: [String] { terms.withLock { $0.map(\.name) } }

  private func stand(in cluster: TestCluster) {
    cluster.run { node in
      try await node.lead("cron") { lock in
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
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      stand(in: cluster)
      #expect(try await agreedLeader(in: cluster) == "node-1")
      for number in 2...6 {
        let node = try await cluster.add()
        try await node.changeShardState(to: .participant, weight: 100 * number)
        // Acquiring a lock proves that the new node's grace period is over.
        try await node.withLocks(prefix: "\(number)") { _ = try await $0.lock("key") }
        if number % 2 == 0 { try await node.leave() }
      }
      #expect(try await agreedLeader(in: cluster) == "node-1")
      #expect(names == ["node-1"])
    }
  }

  @Test func `A leader that announces its leave hands over, and its call returns`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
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
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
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

  @Test func `After the leader crashes, a new one takes over with a higher epoch`() async throws {
    try await withTestCluster(size: 3) { cluster in
      stand(in: cluster)
      let first = try await agreedLeader(in: cluster)
      let epoch = try #require(terms.withLock { $0.last?.epoch })
      cluster.crash(try cluster.node(named: first))
      _ = try await agreedLeader(in: cluster, not: first)
      #expect(terms.withLock { $0.last?.epoch } ?? 0 > epoch)
    }
  }

  @Test func `Each side of a partition has a leader, and only one remains after it heals`()
    async throws
  {
    try await withTestCluster(size: 3) { cluster in
      stand(in: cluster)
      let first = try cluster.node(named: try await agreedLeader(in: cluster))
      cluster.cut([first])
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
}
