import TestNodes
import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct PlacementTests {
  private func ring(_ node: Node) throws -> PeerSharder<HashRing<Peer>> {
    node.attach(try HashRing<Peer>(tokensPerNode: 128))
  }

  @Test func `A node that participates alone owns every key`() async throws {
    let node = try makeNode("first-node", stopTimers)
    defer { node.close() }
    let ring = try ring(node)
    let error = #expect(throws: ShardingError.self) {
      try ring.owners(of: ShardKey("some-key"), count: 1, for: .readWrite)
    }
    for words in ["no member is a participant", "`node.changeShardState(to: .participant)`"] {
      #expect(error?.description.contains(words) == true)
    }
    try await node.changeShardState(to: .participant, timeout: testTimeout)
    let owners = try ring.owners(of: ShardKey("some-key"), count: 1, for: .readWrite)
    #expect(owners.map(\.name) == ["first-node"] && owners[0].isSelf)
  }

  @Test func `The shard state only advances from viewer to participant to terminating`()
    async throws
  {
    let node = try makeNode("node", stopTimers)
    defer { node.close() }
    for (states, next) in [
      ([PeerState.viewer, .terminating], PeerState.participant),
      ([.viewer, .participant], .terminating), ([.viewer, .participant, .terminating], nil),
    ] as [([PeerState], PeerState?)] {
      let state = node.shardState
      for wrong in states {
        let error = await #expect(throws: NodeError.self) {
          try await node.changeShardState(to: wrong, timeout: testTimeout)
        }
        #expect(error?.code == .invalidTransition)
        #expect(error?.reason == "invalid transition from \(state) to \(wrong)")
        #expect(error?.cause is StateTransitionError && node.shardState == state)
      }
      guard let next else { break }
      try await node.changeShardState(to: next, timeout: testTimeout)
      #expect(node.shardState == next)
    }
  }

  @Test func `A timed-out wait for a cluster size reports the current size`() async throws {
    let node = try makeNode("node", stopTimers)
    let error = await #expect(throws: NodeError.self) {
      try await node.waitForSize(3, timeout: .milliseconds(1))
    }
    #expect(error?.reason.hasPrefix("waited for 3 members, found 1,") == true)
  }

  @Test func `A weight must be between 1 and 10,000`() async throws {
    for (weight, isTaken) in [(0, false), (1, true), (10_000, true), (10_001, false)] {
      let node = try makeNode("node", stopTimers)
      defer { node.close() }
      do {
        try await node.changeShardState(to: .participant, weight: weight, timeout: testTimeout)
        #expect(isTaken && node.shardMembers.map(\.weight) == [weight])
      } catch {
        #expect(!isTaken && error.code == .invalidChange && error.value == "\(weight)")
        #expect(node.shardState == .viewer)
      }
    }
  }

  @Test func `All nodes have the same placement once a shard state change returns`() async throws {
    let nodes = try await makeCluster("a", "b", "c", adjust: stopTimers)
    let rings = try nodes.map(ring)
    for node in nodes { try await node.changeShardState(to: .participant, timeout: testTimeout) }
    // Each call waited until its change had replicated.
    for ring in rings { #expect(ring.peers.map(\.name) == ["a", "b", "c"]) }
    #expect(Set(rings.map(\.fingerprint)).count == 1)
    try await nodes[1].changeShardState(to: .terminating, timeout: testTimeout)
    for (ring, node) in zip(rings, nodes) {
      #expect(node.shardMembers.map(\.state) == [.participant, .terminating, .participant])
      #expect(ring.current.eligibleCount(for: .read) == 3)
      #expect(ring.current.eligibleCount(for: .readWrite) == 2)
      #expect(node.member(named: "b")?.isLeaving == true)
    }
    try await nodes[1].leave()
    try await eventually("b owns nothing") {
      [0, 2].allSatisfy { rings[$0].peers.map(\.name) == ["a", "c"] }
    }
  }

  @Test func `The sharder is up to date when observers and watchers are called`() async throws {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    let ring = try ring(nodes[0])
    let seen = Locked<[(told: [String], owners: [String])]>([])
    nodes[0].observePeers { peers in
      let told = peers.filter { $0.state != .viewer }.map(\.name)
      seen.withLock { $0.append((told, ring.peers.map(\.name))) }
      return true
    }
    nodes[0].watch(
      Recorder { notice in
        guard case .event(.left(let id)) = notice else { return }
        seen.withLock { $0.append(([], ring.peers.map(\.name).filter { $0 == id.name })) }
      }
    )
    try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("b is told") { seen.withLock { $0.last?.told == ["b"] } }
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("both are told") { seen.withLock { $0.last?.told == ["a", "b"] } }
    try await nodes[1].leave()
    try await eventually("it left") {
      seen.withLock { $0.contains { $0.told.isEmpty && $0.owners.isEmpty } }
    }
    for (told, owners) in seen.withLock({ $0 }) where !told.isEmpty {
      // The sharder may be newer, never older.
      #expect(told == owners || owners == ["a"])
    }
  }

  @Test func `A restarted node begins as a viewer`() async throws {
    let seed = try makeNode("seed", stopTimers)
    defer { seed.close() }
    let first = try makeNode("node", stopTimers)
    try await first.join([seed.address.description])
    try await first.changeShardState(to: .participant, timeout: testTimeout)
    try await first.changeShardState(to: .terminating, timeout: testTimeout)
    first.close()
    let second = try makeNode("node", stopTimers)
    defer { second.close() }
    try await second.join([seed.address.description])
    #expect(second.shardState == .viewer)
    try await eventually("the seed knows") {
      seed.shardMembers.first { $0.name == "node" }.map {
        $0.id == second.id && $0.state == .viewer
      }
        ?? false
    }
  }
}
