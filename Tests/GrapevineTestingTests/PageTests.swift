import Grapevine
import GrapevineTesting
import Testing

/// The examples of docs/testing-your-code.md, word for word.
struct PageTests {
  @Test func `the router forgets a server that crashed`() throws {
    let cluster = try VirtualCluster(["router", "web-1", "web-2"], seed: 7)
    try cluster.converge()
    try cluster["web-1"].crash()
    try cluster.run(atMost: .seconds(10)) { try !$0["router"].liveNames.contains("web-1") }
    #expect(try cluster["router"].liveNames == ["router", "web-2"])
  }

  @Test func `each side of a partition keeps working`() async throws {
    let network = MemoryNetwork()
    var configuration = Node.Configuration()
    configuration.use(network)
    configuration.logSink = nil
    configuration.gossip.interval = .milliseconds(30)
    let nodes = try (0..<4).map { _ in try Node(configuration) }
    defer { for node in nodes { node.close() } }
    for node in nodes.dropFirst() { try await node.join([nodes[0].address.description]) }
    try await nodes[3].waitForSize(4)

    let cut = try network.cut(nodes[..<2].map(\.address.description))
    for await peers in nodes[3].peerLists where peers.count == 2 { break }
    try nodes[0].set("written", "apart")
    network.heal(cut)
    try await nodes[3].waitForKeys(["written"], of: nodes[0].id.name)
    #expect(nodes[3].text(of: "written", member: nodes[0].id.name) == "apart")
  }
}
