import TestSupport
import Grapevine
import GrapevineTransport
import GrapevineTesting
import TestNodes
import Testing

/// Tests clusters whose network is partitioned and then heals.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct SplitTests {
  @Test func `Partitioned halves merge automatically and keep both sides' writes`() throws {
    let sides = [["a", "b", "c"], ["d", "e", "f"]]
    let cluster = try VirtualCluster(sides[0] + sides[1])
    try cluster.converge()
    try cluster.cut(sides[0])
    try cluster.run(atMost: .seconds(60)) { cluster in
      cluster.nodes.allSatisfy { sides.contains($0.liveNames) }
    }
    for node in cluster.nodes { try node.set("side", "of \(node.name)") }
    cluster.healAll()
    try cluster.converge()
    for reader in cluster.nodes {
      for writer in cluster.nodes {
        #expect(reader.text(of: "side", member: writer.name) == "of \(writer.name)")
      }
      let others = try sides[sides[0].contains(reader.name) ? 1 : 0].map { try cluster[$0].id }
      #expect(others.allSatisfy { reader.events.contains(.up($0)) })
      // No member on the same side was declared down.
      let down = reader.events.compactMap { if case .down(let id) = $0 { id } else { nil } }
      #expect(down.sorted() == others)
    }
  }

  /// Without seeds, nodes retry the addresses they once joined and those in member tombstones.
  @Test(arguments: [true, false])
  func `Partitioned halves merge even after they have expired each other`(hasSeeds: Bool)
    async throws
  {
    let names = NameServer()
    let loop = try names.makeLoop()
    let nodes = try await makeCluster("a", "b", "c", "d") {
      detectSilenceQuickly(&$0)
      $0.loop = loop
      if hasSeeds { $0.seeds = { ["cluster.test"] } }
      $0.seedInterval = .milliseconds(200)
      $0.gossip.memberExpiry = .milliseconds(300)
    }
    names.set("cluster.test", nodes[0], nodes[1], nodes[2], nodes[3])
    let sides = [nodes[..<2], nodes[2...]]
    for (side, others) in zip(sides, sides.reversed()) {
      for node in side { node.setUnreachable(Set(others.map(\.address))) }
    }
    try await eventually("each side has forgotten the other") {
      zip(sides, sides.reversed()).allSatisfy { side, others in
        side.allSatisfy { node in others.allSatisfy { node.member(named: $0.name) == nil } }
      }
    }
    for node in nodes { node.setUnreachable([]) }
    try await eventually("all know all") { nodes.allSatisfy { $0.liveMemberCount == 4 } }
  }

  @Test func `A broken link between two of four members causes no suspicion`() throws {
    let cluster = try VirtualCluster(["a", "b", "c", "d"])
    try cluster.converge()
    let before = cluster.nodes.map(\.events)
    try cluster.cut(["a"], from: ["b"])
    // Run until both have probed each other and received answers through a relay.
    try cluster.run(atMost: .seconds(60)) { cluster in
      cluster.nodes[..<2].allSatisfy { $0.counters.relayAnswers >= 3 }
    }
    #expect(cluster.nodes.map(\.events) == before)
    #expect(cluster.nodes.allSatisfy { $0.counters.accusationsOut == 0 })
  }

  @Test func `A member that goes silent is declared down`() async throws {
    let nodes = try await makeCluster("a", "b", "c", adjust: detectSilenceQuickly)
    nodes[2].fallSilent()
    try await eventually("the others say so") {
      nodes[..<2].allSatisfy { $0.member(named: "c")?.isDown == true }
    }
  }
}
