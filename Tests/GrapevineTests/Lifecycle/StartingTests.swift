import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

/// Tests what a new node knows when it reports that it has joined.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct StartingTests {
  @Test func `A node is ready once a seed has answered, although another is silent`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (key, mayStart) = (ClusterKey<Void>("web"), Locked(false))
      try cluster.nodes[0].set(key, ())
      cluster.cut([cluster.nodes[1]])
      let node = try makeNode("new", on: cluster.network) { configuration in
        tolerateStalls(&configuration)
        configuration.gossip.streamTimeout = .seconds(600)
        configuration.statusPage = .local
        configuration.seeds = { [seeds = cluster.nodes.map { "\($0.address)" }] in
          mayStart.wait { $0 ? seeds : nil }
        }
      }
      defer { node.close() }
      #expect(node.statusPageResponse(for: "/ready").status == 503)
      mayStart.withLockNotifying { $0 = true }
      try await node.waitForSeeds()
      #expect(node.view(of: key).current.count == 1)
      #expect(node.statusPageResponse(for: "/ready").status == 200)
    }
  }

  @Test(arguments: [[], ["127.0.0.1:9"]])
  func `A node whose seeds all fail goes on alone`(seeds: [String]) async throws {
    let node = try makeNode("new", on: MemoryNetwork()) {
      tolerateStalls(&$0)
      $0.seedAddresses = seeds
    }
    try await node.waitForSeeds()
    node.close()
    #expect(
      await #expect(throws: NodeError.self) { try await node.waitForSeeds() }?.code == .closed
    )
  }

  @Test func `A test node that is added during a cut joins the side that it reaches`() async throws
  {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      cluster.cut([cluster.nodes[0]])
      let added = try await cluster.add()
      #expect(added.member(named: "node-2")?.isLive == true)
      #expect(cluster.nodes[0].member(named: "node-3") == nil)
    }
  }
}
