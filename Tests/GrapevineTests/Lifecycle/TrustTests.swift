import Grapevine
import GrapevineCore
import TestSupport
import Testing

/// A node without keys admits only its own host.
///
/// No test here sends anything to another address.
@Suite(.nodesStay) struct TrustTests {
  private static let elsewhere: String = "192.0.2.7:7000"

  private func start(_ adjust: (inout Node.Configuration) -> Void = { _ in }) throws -> Node {
    try makeNode {
      $0.trustsNetwork = false
      adjust(&$0)
    }
  }

  private func expectBothCures(_ error: NodeError?, _ code: NodeError.Code) throws {
    let error = try #require(error)
    #expect(error.code == code)
    #expect("\(error)".contains("sealer") && "\(error)".contains("trustsNetwork"), "\(error)")
  }

  @Test(arguments: [true, false])
  func `A setting that names another host fails the start`(isSeed: Bool) throws {
    let error = #expect(throws: NodeError.self) {
      try start {
        if isSeed { $0.seedAddresses = [Self.elsewhere] } else { $0.advertise = Self.elsewhere }
      }
    }
    try expectBothCures(error, .invalidConfiguration)
  }

  @Test func `A join fails if one of its addresses is on another host`() async throws {
    let (first, second) = (try start(), try start())
    let error = await #expect(throws: NodeError.self) {
      try await second.join([first.address.description, Self.elsewhere])
    }
    try expectBothCures(error, .joinFailed)
  }

  @Test func `A seed's name that leads to this host needs nothing`() async throws {
    let first = try start()
    let second = try start { $0.seedAddresses = ["localhost:\(first.address.port)"] }
    try await second.waitForSize(2)
    #expect(second.members.contains { $0.name == first.name })
  }
}
