import TestSupport
import Grapevine
import GrapevineTesting
import Testing

/// The examples in docs/guides/testing-your-code.md, verbatim.
struct PageTests {
  @Test func `the router forgets a server that crashed`() throws {
    let cluster = try VirtualCluster(["router", "web-1", "web-2"], seed: 7)
    try cluster.converge()
    try cluster["web-1"].crash()
    try cluster.run(atMost: .seconds(10)) { try !$0["router"].liveNames.contains("web-1") }
    #expect(try cluster["router"].liveNames == ["router", "web-2"])
  }

  @Test(.slow) func `another node leads when the leader crashes`() async throws {
    try await withTestCluster(size: 3) { cluster in
      cluster.run { node in
        try await node.lead("cron") { _ in try await Task.sleep(for: .seconds(60)) }
      }
      func leader() -> String? { cluster.nodes[0].leader(of: "cron")?.name }

      let first = try await cluster.until(leader()) { $0 != nil }
      cluster.crash(try cluster.node(named: #require(first)))
      try await cluster.until(leader()) { $0 != nil && $0 != first }
    }
  }
}
