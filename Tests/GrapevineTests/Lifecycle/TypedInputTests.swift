import TestSupport
import Grapevine
import Testing

/// Tests sloppy human input: names and labels read from files, comma-separated lists, and ports
/// with an extra digit.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct TypedInputTests {
  @Test func `A trailing line break in a name or label is ignored`() async throws {
    let a = try makeNode("a") { $0.gossip.label = "production" }
    let b = try makeNode("b\n") { $0.gossip.label = "production\r\n" }
    #expect(b.id.name == "b")
    #expect(try await b.join([a.address.description]) == ["a"])
    try b.set("role", "web")
    // Lookups with the untrimmed name find the member too.
    try await a.waitForKeys(["role"], of: "b\n")
    #expect(a.text(of: "role", member: "b\n") == "web")
    #expect(a.stateVersion(ofMember: "b\n") == 1 && a.member(named: "b\n")?.id == b.id)
    #expect(try await a.reachability(of: "b\n").id == b.id)
  }

  @Test func `A name or label decoded from invalid UTF-8 is rejected`() {
    // A Latin-1 “è” would decode to the same string as this “é”.
    let text = String(decoding: [0x63, 0xE9] as [UInt8], as: UTF8.self)
    let settings: [(inout Node.Configuration) -> Void] = [
      { $0.name = text }, { $0.gossip.label = text },
    ]
    for setting in settings {
      let error = #expect(throws: NodeError.self) { try makeNode(nil, setting) }
      #expect(error?.code == .invalidConfiguration)
      #expect(error?.reason.contains("bytes that are not UTF-8") == true)
    }
  }

  @Test func `Addresses may have white space around them`() async throws {
    let a = try makeNode("a")
    let address = a.address.description
    let b = try makeNode("b")
    let list = " \(address), \(address)\r\n"
    #expect(try await b.join(list.split(separator: ",").map(String.init)) == ["a"])
    _ = try makeNode("c") { $0.seeds = { [" \(address)\n"] } }
    _ = try makeNode("d") { $0.seedAddresses = ["\t\(address)"] }
    try await eventually("all find it") { a.liveMemberCount == 4 }
  }

  @Test func `The error for an empty address says that it is empty`() async throws {
    let node = try makeNode()
    let error = await #expect(throws: NodeError.self) { try await node.join([" "]) }
    #expect(error?.failures.first?.description.hasPrefix("“ ”: it is empty: ") == true)
  }

  @Test func `A port that is too large is reported wherever an address is parsed`() async throws {
    let problem = "the port is 65536: it must be at most 65535"
    let settings: [(inout Node.Configuration) -> Void] = [
      { $0.bind = ":65536" }, { $0.advertise = "10.0.0.7:65536" },
      { $0.seedAddresses = ["web-1:65536"] },
    ]
    for setting in settings {
      let error = #expect(throws: NodeError.self) { try makeNode(nil, setting) }
      #expect(error?.reason.hasSuffix(problem) == true)
      let cause = error?.cause as? InvalidConfiguration
      #expect(cause?.description.hasSuffix(":65536: \(problem)") == true)
    }
    let sink = RecordingSink()
    let node = try makeNode {
      $0.seeds = { ["web-1:65536"] }
      $0.logSink = sink
    }
    let error = await #expect(throws: NodeError.self) { try await node.join(["web-1:65536"]) }
    #expect(error?.failures.first?.description == "web-1:65536: \(problem)")
    try await eventually("the seed's is told") { !sink.records("a seed is not").isEmpty }
    #expect(sink.records("a seed is not").first?.fields.last?.value == problem)
  }

  @Test func `Terminal control characters are escaped in error messages`() async throws {
    let node = try makeNode()
    let error = await #expect(throws: NodeError.self) {
      try await node.join(["web\u{1b}[2J:7000\r"])
    }
    let lines = try #require(error?.description).split(separator: "\n")
    #expect(lines.count == 2)
    #expect(lines.first?.hasPrefix(#"“web\u{1b}[2J:7000\r”: "#) == true)
    #expect(lines.last?.hasPrefix(#"  web\u{1b}[2J:7000: "#) == true)
    let refusal = #expect(throws: NodeError.self) { try makeNode { $0.bind = "7000\r" } }
    #expect(refusal?.description.hasPrefix(#"“7000\r”: bind can't be used, as "#) == true)
    #expect(refusal?.value == "7000\r")
  }
}
