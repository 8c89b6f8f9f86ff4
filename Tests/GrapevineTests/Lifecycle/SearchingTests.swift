import Grapevine
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct SearchingTests {
  @Test func `a node that stops in a minority is ready once its seeds list it`() async throws {
    let listed = Locked<[String]>([])
    var configuration = Node.Configuration(name: "pod", bind: "127.0.0.1:0")
    (configuration.logSink, configuration.statusPage) = (nil, .embedded)
    (configuration.gossip.interval, configuration.gossip.stopsInMinority) = (
      .milliseconds(50), true
    )
    configuration.seeds = { listed.withLock { $0 } }
    let node = try Node(configuration)
    defer { node.close() }
    try await node.waitForSeeds()
    #expect(node.searchObstacle == .unresolved)
    #expect(node.statusPageResponse(for: "/ready").status == 503)
    listed.withLock { $0 = ["\(node.address)"] }
    #expect(await node.waitForCluster())
    #expect(node.statusPageResponse(for: "/ready").status == 200)
  }
}
