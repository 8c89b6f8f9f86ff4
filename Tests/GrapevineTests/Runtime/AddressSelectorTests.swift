import Grapevine
import GrapevineCore
import Testing

/// Tests how a node chooses the address that it advertises.
struct AddressSelectorTests {
  private func endpoint(_ text: String) throws -> Endpoint {
    try #require(Endpoint(address: text, port: 0))
  }

  @Test(
    arguments: [
      ([], nil),
      (["10.0.0.1"], nil),
      (["10.0.0.2"], "10.0.0.2"),
      // Members on two networks: neither address is the right one for all.
      (["10.0.0.1", "10.0.0.2"], nil),
      (["10.0.0.1", "10.0.0.2", "10.0.0.2"], nil),
      (["10.0.0.1", "10.0.0.2", "10.0.0.2", "10.0.0.2"], "10.0.0.2"),
      (["10.0.0.3", "10.0.0.2", "10.0.0.2"], "10.0.0.2"),
    ] as [([String], String?)]
  )
  func `A source address used for a clear majority of members replaces the current one`(
    _ sources: [String],
    _ expected: String?
  ) throws {
    let better = AddressSelector.dominantAddress(
      of: try sources.map { try endpoint($0) },
      over: try endpoint("10.0.0.1")
    )
    #expect(better?.address == expected)
  }
}
