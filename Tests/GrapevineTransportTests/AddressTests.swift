import GrapevineCore
import GrapevineTransport
import Testing

@Suite struct AddressTests {
  static let endpoints = [
    Endpoint(ipv4: 0, port: 0),
    Endpoint(ipv4: 0x0102_0304, port: 65_535),
    Endpoint(ipv6: 0, 1, port: 7_000),
    Endpoint(ipv6: 0x2001_0DB8_0102_0304, 0x0506_0708_090A_0B0C, port: 1),
    Endpoint(ipv6: 0xFE80_0000_0000_0000, 0x1122_3344_5566_7788, scope: 3, port: 80),
  ]

  @Test(arguments: endpoints)
  func `An endpoint round-trips through a socket address`(_ endpoint: Endpoint) {
    #expect(SocketAddress(endpoint, isIPv6: endpoint.isIPv6).endpoint == endpoint)
  }

  @Test(arguments: endpoints)
  func `An IPv4 endpoint round-trips through an IPv4-mapped IPv6 socket address`(
    _ endpoint: Endpoint
  ) {
    #expect(SocketAddress(endpoint, isIPv6: true).endpoint == endpoint)
  }

  @Test func `An empty socket address has no endpoint`() {
    #expect(SocketAddress().endpoint == nil)
  }

  private func address(_ text: String, isUp: Bool = true) throws -> InterfaceAddress {
    let endpoint = try #require(Endpoint(address: text, port: 0))
    return InterfaceAddress(name: "eth", endpoint: endpoint, isUp: isUp)
  }

  @Test(
    arguments: [
      (["127.0.0.1", "::1"], nil),
      (["127.0.0.1", "10.0.0.1", "10.0.0.2"], "10.0.0.1"),
      (["2001:db8::1", "10.0.0.1"], "10.0.0.1"),
      (["169.254.1.1", "fe80::1%2", "2001:db8::1"], "2001:db8::1"),
      (["::1", "fe80::1%2"], nil),
      (["169.254.1.1", "10.0.0.9"], "10.0.0.9"),
      (["fe80::1%2", "169.254.1.1"], "169.254.1.1"),
      (["169.254.1.1", "fe80::1%2"], "169.254.1.1"),
      (["fd00::2", "fd00::3"], "fd00::3"),
      (["100.64.0.1"], "100.64.0.1"),
      (["198.18.0.7", "fd00::2"], "198.18.0.7"),
      ([], nil),
    ] as [([String], String?)]
  )
  func `Address selection prefers global to link-local, and IPv4 to IPv6`(
    _ texts: [String],
    _ expected: String?
  ) throws {
    let addresses = try texts.map { try address($0) }
    #expect(Interfaces.preferredAddress(of: addresses)?.address == expected)
  }

  @Test func `Among the named interfaces, the first with a global IPv4 address is chosen`() throws {
    func address(_ name: String, _ text: String, isUp: Bool = true) throws -> InterfaceAddress {
      let endpoint = try #require(Endpoint(address: text, port: 0))
      return InterfaceAddress(name: name, endpoint: endpoint, isUp: isUp)
    }
    let addresses = [
      try address("lo", "127.0.0.1"), try address("eth0", "fd00::2"),
      try address("eth1", "10.0.0.1"), try address("eth2", "10.0.0.2"),
      try address("eth3", "10.0.0.3", isUp: false), try address("eth4", "fd00::4"),
    ]
    func preferred(_ names: String...) throws(NoUsableAddress) -> String {
      try Interfaces.preferredAddress(of: addresses, named: names).address
    }
    #expect(try preferred("eth2", "eth1") == "10.0.0.2")
    #expect(try preferred("eth0", "eth1") == "10.0.0.1")
    #expect(try preferred("eth3", "eth0") == "fd00::2")
    #expect(try preferred("eth0", "eth4") == "fd00::2")
    #expect(try preferred("eth4", "eth0") == "fd00::4")
    let error = #expect(throws: NoUsableAddress.self) { try preferred("eth9", "eth3", "lo") }
    #expect(
      error?.description == "eth9: there is no such interface, or it has no address; "
        + "eth3: it is down; lo: it has none but 127.0.0.1"
    )
  }

  @Test func `An interface that is down is ignored`() throws {
    let addresses = [try address("10.0.0.1", isUp: false), try address("10.0.0.2")]
    #expect(Interfaces.preferredAddress(of: addresses)?.address == "10.0.0.2")
  }

  @Test func `Among equivalent addresses, one that the system marks as preferred is chosen`() throws
  {
    func preferred(_ addresses: [(text: String, isPreferred: Bool)]) throws -> String? {
      let addresses = try addresses.map { text, isPreferred in
        let endpoint = try #require(Endpoint(address: text, port: 0))
        return InterfaceAddress(
          name: "eth",
          endpoint: endpoint,
          isUp: true,
          isPreferred: isPreferred
        )
      }
      return Interfaces.preferredAddress(of: addresses)?.address
    }
    #expect(try preferred([("fd00::2", true), ("fd00::3", false)]) == "fd00::2")
    #expect(try preferred([("fd00::3", false), ("fd00::2", true)]) == "fd00::2")
    #expect(try preferred([("fd00::3", false), ("169.254.1.1", true)]) == "fd00::3")
    #expect(try preferred([("fd00::3", false), ("10.0.0.1", true)]) == "10.0.0.1")
  }

  @Test func `Among equivalent addresses, the one on the default route's interface is chosen`()
    throws
  {
    var waysOut = DefaultRoutes()
    waysOut.ipv4 = "eth0"
    waysOut.ipv6 = "eth1"
    func preferred(_ addresses: [(name: String, text: String)]) throws -> String? {
      let addresses = try addresses.map { name, text in
        let endpoint = try #require(Endpoint(address: text, port: 0))
        return InterfaceAddress(name: name, endpoint: endpoint, isUp: true)
      }
      return Interfaces.preferredAddress(of: addresses, defaultRoutes: waysOut)?.address
    }
    #expect(try preferred([("docker0", "172.17.0.1"), ("eth0", "10.0.0.1")]) == "10.0.0.1")
    #expect(try preferred([("eth0", "10.0.0.1"), ("docker0", "172.17.0.1")]) == "10.0.0.1")
    #expect(try preferred([("docker0", "10.0.0.1"), ("eth1", "fd00::2")]) == "10.0.0.1")
    #expect(try preferred([("eth1", "fd00::2"), ("docker0", "fd00::3")]) == "fd00::2")
    // Each address family has its own default route.
    #expect(try preferred([("eth1", "fd00::2"), ("eth0", "fd00::3")]) == "fd00::2")
  }

  @Test func `The default route with the lowest metric determines the interface`() {
    let table = """
      Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
      docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
      wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0
      eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000\t0\t0\t0
      tun0\t00000000\t00000000\t0001\t0\t0\t0\t00000080\t0\t0\t0
      what is this

      """
    let nowhere = String(repeating: "0", count: 32)
    let ipv6Table = """
      fd000000000000000000000000000000 40 \(nowhere) 00 \(nowhere) 00000100 01 00 00000001     eth0
      \(nowhere) 00 \(nowhere) 00 fe800000000000000000000000000001 00000400 01 00 00450003    wlan0
      \(nowhere) 00 \(nowhere) 00 fe800000000000000000000000000001 00000064 01 00 00450003     eth1
      \(nowhere) 00 \(nowhere) 00 \(nowhere) 00000000 01 00 00200200       lo
      what is this

      """
    let waysOut = DefaultRoutes(routes: table, ipv6Routes: ipv6Table)
    #expect(waysOut.ipv4 == "eth0" && waysOut.ipv6 == "eth1")
    #expect(DefaultRoutes(routes: "", ipv6Routes: "") == DefaultRoutes())
  }

  @Test func `The source address of the route to loopback is the loopback address`() throws {
    let loopback = try #require(Endpoint(address: "127.0.0.1", port: 0))
    #expect(Route.source(towards: loopback.with(port: 9)) == loopback)
  }

  @Test func `The IPv6 address table is parsed, including which addresses are preferred`() throws {
    let table = IPv6AddressTable(
      """
      00000000000000000000000000000001 01 80 10 80       lo
      fe8000000000000000fc00fffe000001 1f 40 20 80     eth0
      fd000000000000000000000000000002 1f 40 00 a0     eth0
      fd000000000000000000000000000003 1f 40 00 c0     eth0
      fd000000000000000000000000000004 1f 40 00 88     eth0
      fd000000000000000000000000000005 1f 40 00 01     eth0
      what is this

      """
    )
    let names = ["::1", "fe80::fc:ff:fe00:1%31", "fd00::2", "fd00::3", "fd00::4", "fd00::5"]
    #expect(table.entries.map(\.endpoint.address) == names)
    #expect(table.entries.map(\.isPreferred) == [true, true, false, false, false, true])
    let deprecated = try #require(Endpoint(address: "fd00::2", port: 0))
    #expect(!table.isPreferred(deprecated, of: "eth0") && table.isPreferred(deprecated, of: "eth1"))
  }

  @Test func `The same addresses are found with netlink and without`() throws {
    let addresses = try Interfaces.addresses()
    #expect(addresses.contains { $0.endpoint.isLoopback })
    #expect(try Set(Interfaces.addresses(.current)) == Set(addresses))
  }

  @Test func `The clocks give plausible readings, and secure random numbers differ`() {
    let first = MonotonicClock.now()
    #expect(MonotonicClock.now() >= first)
    #expect(WallClock.millisecondsSince1970() > 1_700_000_000_000)
    #expect(SecureRandom.number() != SecureRandom.number())
  }
}
