import Grapevine
import Testing

@Suite struct PeerAddressTests {
  @Test(
    arguments: [
      ("10.1.2.3", "10.1.2.3:7000"), ("10.1.2.3:80", "10.1.2.3:80"), ("::1", "[::1]:7000"),
      ("[::1]", "[::1]:7000"), ("[::1]:80", "[::1]:80"), ("fe80::1%2", "[fe80::1%2]:7000"),
    ])
  func `An address may come with or without a port`(_ text: String, _ endpoint: String) throws {
    #expect(PeerAddress(text, defaultPort: 7_000) == .endpoint(try #require(Endpoint(endpoint))))
  }

  @Test(
    arguments: [
      ("web-1", "web-1", 7_000), ("web.example.org:80", "web.example.org", 80),
      ("a_b.example.", "a_b.example.", 7_000), ("127.0.0.1.example", "127.0.0.1.example", 7_000),
    ])
  func `A host name may come with or without a port`(
    _ text: String,
    _ host: String,
    _ port: UInt16
  ) {
    #expect(PeerAddress(text, defaultPort: 7_000) == .host(host, port: port))
  }

  @Test(
    arguments: [
      "", ":", ":80", "web:", "web:x", "web:65536", "web:+80", "web:80:90", "10.1.2.3:0", "web:0",
      "10.1.2.300", "1.2.3", "256", "a b", "a\u{0}b", "http://web", "é.example", "[web]:80",
      "[::1", "::1]", "[]", "[::1]80", "0.0.0.0:80", "[::]:80", "::g", "fe80::1%eth0",
      String(repeating: "a", count: 254),
    ])
  func `Text that is neither an address nor a host name is rejected with a reason`(_ text: String)
    throws
  {
    #expect(PeerAddress(text, defaultPort: 7_000) == nil)
    let problem = try #require(PeerAddress.problem(with: text))
    #expect(problem.contains(" must be ") || problem.contains(" must have "), "\(problem)")
  }

  @Test(
    arguments: [
      ("web:65536", "the port is 65536: it must be at most 65535"),
      ("[::1]:99999999999", "the port is 99999999999: it must be at most 65535"),
      ("10.1.2.3:0", "the port is 0: it must be from 1 to 65535"),
      ("web:http", "the port is “http”: it must be a number from 1 to 65535"),
      ("0.0.0.0:7000", "0.0.0.0 is not the address of a node"),
      ("[::]", ":: is not the address of a node"),
      ("fe80::1%lo", "the zone is “lo”: it must be the interface's number"),
      ("[fe80::1%eth0]:7000", "the zone is “eth0”: it must be the interface's number"),
      ("::1:7000", "an IPv6 address before a port must have brackets"),
      (":7000", "there is only a port"), ("7000", "it is only a number"), (" \n", "it is empty"),
      ("http://web:7000", "it is a URL"), ("10.1.2.300", "it is not an IPv4 address"),
      ("web-1:7000, web-2:7000", "it has more than one word"),
      ("a\u{1b}b", "“\\u{1b}” can't be in a host name"),
    ])
  func `The problem description says what is wrong with an address`(
    _ text: String,
    _ problem: String
  ) throws {
    #expect(try #require(PeerAddress.problem(with: text)).hasPrefix(problem))
  }

  @Test(
    arguments: [
      " 10.1.2.3:80", "10.1.2.3:80\r\n", "\u{feff}10.1.2.3:80", "\t10.1.2.3:80\u{a0}",
    ])
  func `Leading and trailing white space is ignored`(_ text: String) {
    #expect(PeerAddress.problem(with: text) == nil)
    #expect(PeerAddress(text, defaultPort: 7_000) == PeerAddress("10.1.2.3:80", defaultPort: 1))
  }
}
