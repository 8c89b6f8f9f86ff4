import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests which address a node advertises when it is bound to a wildcard address.
@Suite(
  .inTurn,
  .serialized,
  .timeLimit(.minutes(3))
)
struct AdvertiseTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)

  @Test func `IPv6-only hosts form a cluster`() async throws {
    let lab = try NetworkLab(hosts: 3, family: .ipv6)
    try await expectCluster(in: lab) { "[\(NetworkLab.longAddress(of: $0))]:7000" }
  }

  @Test func `Hosts with IPv6 disabled form a cluster`() async throws {
    let lab = try NetworkLab(hosts: 3)
    for host in 1...3 {
      let name = "net/ipv6/conf/all/disable_ipv6"
      try lab.run("sh -c 'echo 1 >/proc/sys/\(name)'", on: host)
    }
    try await expectCluster(in: lab) { "\(NetworkLab.address(of: $0)):7000" }
  }

  @Test func `Dual-stack hosts advertise their IPv4 address`() async throws {
    let lab = try NetworkLab(hosts: 3, family: .ipv6)
    for host in 1...3 { try lab.run("ip -n host\(host) address add 10.77.0.\(host)/24 dev eth0") }
    try await expectCluster(in: lab) { "10.77.0.\($0):7000" }
  }

  /// Containers often get these ranges, which aren't among the private ones.
  @Test(arguments: ["100.64.7", "198.18.7", "203.0.113"])
  func `Hosts advertise addresses outside the private ranges too`(_ network: String) async throws {
    let lab = try NetworkLab(hosts: 3)
    for host in 1...3 {
      try lab.run("ip -n host\(host) address flush dev eth0")
      try lab.run("ip -n host\(host) address add \(network).\(host)/24 dev eth0")
    }
    try await expectCluster(in: lab) { "\(network).\($0):7000" }
  }

  @Test func `A node advertises the address of the configured interface`() async throws {
    let lab = try NetworkLab(hosts: 3)
    for host in 1...3 {
      // No other host is on the new interface's network.
      try lab.run(
        """
        ip -n host\(host) link set eth0 down && ip -n host\(host) link set eth0 name net9 &&
        ip -n host\(host) link add eth0 type veth peer name far &&
        ip -n host\(host) link set eth0 up && ip -n host\(host) link set far up &&
        ip -n host\(host) address add 10.88.\(host).1/24 dev eth0 &&
        ip -n host\(host) link set net9 up
        """
      )
    }
    let options = ["interface=eth0"]
    let apart = try lab.start("x", on: 1, bind: ":7001", interval: interval, options: options)
    #expect(try await apart.address() == "10.88.1.1:7001")
    try await expectCluster(in: lab, options: ["interface=net9"]) {
      "\(NetworkLab.address(of: $0)):7000"
    }
  }

  /// The first interface stands for a container bridge that is older than the network card.
  @Test func `The default route's IPv4 address is preferred over an older bridge's`() async throws {
    let lab = try NetworkLab(hosts: 3)
    for host in 1...3 {
      try lab.run(
        """
        ip -n host\(host) address flush dev eth0 &&
        ip -n host\(host) address add 172.17.0.1/16 dev eth0 &&
        ip link add late\(host) type veth peer name ens3 netns host\(host) &&
        ip link set late\(host) master switch1 && ip link set late\(host) up &&
        ip -n host\(host) link set ens3 up &&
        ip -n host\(host) address add \(NetworkLab.address(of: host))/24 dev ens3 &&
        ip -n host\(host) route add default via 10.77.0.254 dev ens3
        """
      )
    }
    try await expectCluster(in: lab) { "\(NetworkLab.address(of: $0)):7000" }
    // If the user lists the interfaces, their order decides instead.
    let options = ["interface=eth0", "interface=ens3"]
    let named = try lab.start("x", on: 1, bind: ":7001", interval: interval, options: options)
    #expect(try await named.address() == "172.17.0.1:7001")
  }

  /// For IPv6, the last interface's address would otherwise be the first choice.
  @Test func `The default route's IPv6 address is preferred over a newer bridge's`() async throws {
    let lab = try NetworkLab(hosts: 3, family: .ipv6)
    for host in 1...3 {
      try lab.run(
        """
        ip -n host\(host) -6 route add default via fd77::99 dev eth0 &&
        ip -n host\(host) link add docker0 type veth peer name container &&
        ip -n host\(host) link set docker0 up && ip -n host\(host) link set container up &&
        ip -n host\(host) address add fd72::1/64 dev docker0 nodad
        """
      )
    }
    try await expectCluster(in: lab) { "[\(NetworkLab.longAddress(of: $0))]:7000" }
  }

  /// The kernel creates a temporary address next to the stable one and uses it as the source.
  @Test func `A temporary IPv6 address is not advertised`() async throws {
    let lab = try NetworkLab(hosts: 2, family: .ipv6)
    let address = NetworkLab.longAddress(of: 2)
    try lab.run("sh -c 'echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr'", on: 2)
    try lab.run(
      """
      ip -n host2 address del \(address)/64 dev eth0 &&
      ip -n host2 address add \(address)/64 dev eth0 nodad mngtmpaddr
      """
    )
    try await eventually("there is one that can be used") {
      let found = try lab.run("ip -n host2 -6 address show dev eth0 temporary")
      return found.contains("temporary") && !found.contains("tentative")
    }
    let nodes = try zip(["a", "b"], 1...2).map { name, host in
      try lab.start(name, on: host, bind: ":7000", interval: interval)
    }
    _ = try await nodes[0].address()
    #expect(try await nodes[1].address() == "[\(address)]:7000")
    let seed = "[\(NetworkLab.longAddress(of: 1))]:7000"
    try await nodes[1].ask("join \(seed)", answer: "joined a")
    let told = try await nodes[0].ask("address-of b", answer: "address-of").text
    #expect(told == "address-of [\(address)]:7000")
  }

  @Test func `A preferred IPv6 address is advertised instead of a deprecated one`() async throws {
    let lab = try NetworkLab(hosts: 3, family: .ipv6)
    for host in 1...3 {
      try lab.run(
        "ip -n host\(host) address add fd77::f:\(host)/64 dev eth0 nodad preferred_lft 0"
      )
    }
    try await expectCluster(in: lab) { "[\(NetworkLab.longAddress(of: $0))]:7000" }
  }

  /// Starts a node on each host's wildcard address and joins them by their advertised addresses.
  private func expectCluster(
    in lab: NetworkLab,
    options: [String] = [],
    addresses: (Int) -> String
  ) async throws {
    let nodes = try zip(["a", "b", "c"], 1...3).map { name, host in
      try lab.start(name, on: host, bind: ":7000", interval: interval, options: options)
    }
    for (node, host) in zip(nodes, 1...3) { #expect(try await node.address() == addresses(host)) }
    try await gather(nodes, interval: interval)
    try await nodes[2].ask("set key value", answer: "version")
    try await agree(nodes)
    for node in nodes { #expect(node.first("event down", after: .zero) == nil) }
  }
}
