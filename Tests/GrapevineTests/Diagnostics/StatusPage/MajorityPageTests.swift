import Grapevine
import GrapevineTesting
import TestSupport
import Testing

/// Tests what the status page and the metrics say about majorities.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct MajorityPageTests {
  private static func configure(_ configuration: inout Node.Configuration) {
    configuration.statusPage = .embedded
    keepConnections(&configuration)
  }

  private func shows(_ node: Node, _ path: String, _ part: String) async throws {
    try await eventually("\(path) has \(part)") {
      String(decoding: node.statusPageResponse(for: path).body, as: UTF8.self).contains(part)
    }
  }

  @Test func `A node shows its votes without a majority and with one`() async throws {
    try await withTestCluster(size: 1, configure: Self.configure) { cluster in
      let (node, label) = (cluster.nodes[0], #"{lock_ring="leader/<\""}"#)
      cluster.run { try await $0.lead("<\"", majorityOf: 3) { await $0.waitUntilLost() } }
      let fields = #""election":"\u003c\"","state":"missing","majorityOf":3,"votes":1,"needed":2"#
      for path in ["/status", "/locks"] { try await shows(node, path, fields) }
      for (name, value) in [("reached", 0), ("votes", 1), ("votes_needed", 2), ("mistakes", 0)] {
        try await shows(node, "/metrics", "grapevine_majority_\(name)\(label) \(value)\n")
      }
      try await cluster.add()
      try await shows(node, "/status", #""state":"reached","majorityOf":3,"votes":2"#)
      try await shows(node, "/metrics", "grapevine_majority_reached\(label) 1\n")
    }
  }

  @Test func `A number that is too low is shown with its fix`() async throws {
    try await withTestCluster(size: 3, configure: Self.configure) { cluster in
      let node = cluster.nodes[0]
      cluster.run { try await $0.lead("a", majorityOf: 2) { await $0.waitUntilLost() } }
      try await shows(node, "/locks", #"more than majorityOf","fix":"raise majorityOf"#)
      try await shows(node, "/metrics", #"grapevine_majority_mistakes{lock_ring="leader/a"} 1"#)
      #expect(node.metrics.majorities.first?.mistakes.first?.fix.contains("at least 3") == true)
    }
  }

  @Test func `A server stays ready in a minority, and names the missing voters`() async throws {
    let carts = ClusterQuestion<Int, Int>("carts").sharded(into: 6)
    try await withTestCluster(size: 3, configure: Self.configure) { cluster in
      cluster.run { try await $0.serve(carts, load: { _ in }, answer: { $2 }) }
      let node = cluster.nodes[0]
      try await shows(node, "/locks", #""holder":"node-1""#)
      try await shows(node, "/status", #""ready":true"#)
      try await cluster.untilAllVote()
      cluster.cut([node])
      try await shows(
        node,
        "/ready",
        "ready; no majority: these voters don't answer: node-2, node-3"
      )
      try await eventually("the problem names them") {
        node.problems.contains { $0.description.contains("node-2, node-3") }
      }
      cluster.heal()
      try await shows(node, "/ready", "ready\n")
    }
  }

  @Test func `A follower shows that it is in a minority until the cut heals`() async throws {
    try await withTestCluster(size: 3, configure: Self.configure) { cluster in
      cluster.run { try await $0.lead("a") { await $0.waitUntilLost() } }
      try await eventually("all know the leader") {
        cluster.nodes.allSatisfy { $0.leader(of: "a") != nil }
      }
      let node = try #require(cluster.nodes.first { $0.leader(of: "a")?.isSelf != true })
      try await cluster.untilAllVote()
      cluster.cut([node])
      try await shows(node, "/status", #""isInMinority":true"#)
      try await shows(node, "/metrics", "\ngrapevine_in_minority 1\n")
      cluster.heal()
      try await shows(node, "/locks", #""isInMinority":false"#)
      try await shows(node, "/metrics", "\ngrapevine_in_minority 0\n")
    }
  }
}
