import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests nodes that must discover their own address when their first guess is wrong.
@Suite(
  .inTurn,
  .timeLimit(.minutes(3))
)
struct FoundAddressTests {
  /// The default interval, so that the limits below are the delays that users see.
  private let interval = Duration.milliseconds(500)

  /// Virtual machines have such a NAT interface for outbound traffic, with the same address on
  /// each.
  @Test func `Six hosts with the same NAT address find each other on a second network`()
    async throws
  {
    let lab = try NetworkLab(hosts: 6)
    for host in 1...6 {
      try lab.run(
        """
        ip -n host\(host) link add nat type veth peer name gateway &&
        ip -n host\(host) link set nat up && ip -n host\(host) link set gateway up &&
        ip -n host\(host) address add 10.0.2.15/24 dev nat &&
        ip -n host\(host) route add default via 10.0.2.2 dev nat
        """
      )
    }
    let start = MonotonicClock.now()
    let nodes = try zip("abcdef", 1...6).map { name, host in
      let options = host == 1 ? [] : ["seed=\(NetworkLab.address(of: 1)):7000"]
      return try lab.start(
        String(name),
        on: host,
        bind: ":7000",
        interval: interval,
        options: options
      )
    }
    try await agree(nodes, within: .seconds(10))
    let time = MonotonicClock.now().since(start).wholeMilliseconds
    report("six hosts on two networks are live at each after \(time) ms")
    for (node, host) in zip(nodes, 1...6) {
      try await expect(
        nodes[host % 6],
        toKnow: node.name,
        at: "\(NetworkLab.address(of: host)):7000",
        within: .seconds(1)
      )
    }
    try await Task.sleep(for: interval * 20)
    for node in nodes {
      #expect(node.first("event down", after: .zero) == nil, "\(transcripts(nodes))")
      #expect(node.first("log error", after: .zero) == nil, "\(transcripts(nodes))")
    }
  }

  @Test func `A node that starts before its host has an address advertises it later`()
    async throws
  {
    let lab = try NetworkLab(hosts: 2)
    let address = NetworkLab.address(of: 2)
    try lab.run("ip -n host2 address del \(address)/24 dev eth0")
    let first = try lab.start("a", on: 1, bind: ":7000", interval: interval)
    let late = try lab.start(
      "b",
      on: 2,
      bind: ":7000",
      interval: interval,
      options: ["seed=\(NetworkLab.address(of: 1)):7000"]
    )
    #expect(try await late.address() == "127.0.0.1:7000")
    try await Task.sleep(for: .seconds(2))
    try lab.giveAddress(to: 2)
    try await expect(first, toKnow: "b", at: "\(address):7000", within: .seconds(5))
    try await agree([first, late])
  }

  /// The IPv4 address is the host's first choice, but the others can't reach it.
  @Test func `A dual-stack host among IPv6-only hosts switches to its IPv6 address`() async throws {
    let lab = try NetworkLab(hosts: 3, family: .ipv6)
    try lab.run("ip -n host3 address add 10.77.0.3/24 dev eth0")
    let nodes = try zip(["a", "b", "c"], 1...3).map { name, host in
      try lab.start(name, on: host, bind: ":7000", interval: interval)
    }
    #expect(try await nodes[2].address() == "10.77.0.3:7000")
    try await gather(nodes, interval: interval)
    let address = "[\(NetworkLab.longAddress(of: 3))]:7000"
    for node in nodes {
      try await expect(node, toKnow: "c", at: address, within: .seconds(5))
      #expect(node.first("event down", after: .zero) == nil, "\(transcripts(nodes))")
    }
    try await agree(nodes)
  }

  /// Every host has the bridge, so the route to its address is local on each of them.
  @Test func `A member that advertises a bridge address doesn't make its peer do the same`()
    async throws
  {
    let lab = try makeLabWithBridges()
    let right = try lab.start("a", on: 1, bind: ":7000", interval: interval)
    let options = ["advertise=172.17.0.1"]
    let wrong = try lab.start("b", on: 2, bind: ":7000", interval: interval, options: options)
    let address = "\(NetworkLab.address(of: 1)):7000"
    _ = try await right.address()
    try await wrong.ask("join \(address)", answer: "joined a")
    // The node checks its address every second.
    try await Task.sleep(for: .seconds(3))
    #expect(try await ownAddress(of: right) == address)
  }

  @Test func `Losing a route briefly doesn't change the advertised address`() async throws {
    let lab = try makeLabWithBridges()
    let nodes = try zip(["a", "b"], 1...2).map { name, host in
      // The peer must not be declared down, even if this test oversleeps on a busy machine.
      try lab.start(name, on: host, bind: ":7000", interval: .seconds(10))
    }
    try await gather(nodes, interval: interval)
    let address = "\(NetworkLab.address(of: 1)):7000"
    try lab.run("ip -n host1 link set eth0 down")
    // Long enough for an address check, but too short for the peer to be declared down.
    try await Task.sleep(for: .milliseconds(1_500))
    #expect(try await ownAddress(of: nodes[0]) == address)
    try lab.run("ip -n host1 link set eth0 up")
    try await agree(nodes)
  }

  @Test func `The first member to join can change a node's address, but a silent client can't`()
    async throws
  {
    let lab = try NetworkLab(hosts: 2)
    for host in 1...2 { try lab.run("ip -n host\(host) address add 10.88.0.\(host)/24 dev eth0") }
    let nodes = try zip(["a", "b"], 1...2).map { name, host in
      try lab.start(name, on: host, bind: ":7000", interval: interval)
    }
    let address = "\(NetworkLab.address(of: 1)):7000"
    #expect(try await nodes[0].address() == address)
    try await nodes[1].ask("connect 10.88.0.1:7000", answer: "connected")
    while try await nodes[0].metric("streamsIn") == 0 {
      try await Task.sleep(for: .milliseconds(5))
    }
    #expect(try await ownAddress(of: nodes[0]) == address)
    try await nodes[1].ask("join 10.88.0.1:7000", answer: "joined a")
    #expect(try await ownAddress(of: nodes[0]) == "10.88.0.1:7000")
    try await expect(nodes[1], toKnow: "a", at: "10.88.0.1:7000", within: .seconds(1))
  }

  /// Creates two hosts that also have a container bridge, with the same address on each.
  private func makeLabWithBridges() throws -> NetworkLab {
    let lab = try NetworkLab(hosts: 2)
    for host in 1...2 {
      try lab.run(
        """
        ip -n host\(host) link add docker0 type veth peer name container &&
        ip -n host\(host) link set docker0 up && ip -n host\(host) link set container up &&
        ip -n host\(host) address add 172.17.0.1/16 dev docker0
        """
      )
    }
    return lab
  }

  private func ownAddress(of node: ChildNode) async throws -> String {
    let answer = try await node.ask("address-of \(node.name)", answer: "address-of")
    return String(answer.words[1])
  }

  @Test func `A member that advertises a wrong address is logged, along with the fix`()
    async throws
  {
    let lab = try NetworkLab(hosts: 4)
    let own = (1...4).map { "\(NetworkLab.address(of: $0)):7000" }
    let told = [own[0], own[1], own[0], "10.77.0.99:7000"]
    let nodes = try zip(["a", "b", "c", "d"], told.indices).map { name, index in
      try lab.start(
        name,
        on: index + 1,
        interval: .milliseconds(100),
        options: ["advertise=\(told[index])"]
      )
    }
    for node in nodes { _ = try await node.address() }
    // A node that advertises another's address mistakes it for its own, so it needs a different
    // seed.
    for (node, seed) in zip(nodes[1...], [0, 1, 0]) {
      try await node.ask("join \(own[seed])", answer: "joined \(nodes[seed].name)")
    }
    let cases = [
      (nodes[0], "another member advertises this node's address", "c#"),
      (nodes[1], "a member is heard, but can't be reached", "d#"),
    ]
    for (node, message, member) in cases {
      try await eventually("\(node.name) says what is wrong", within: .seconds(20)) {
        node.lines.contains { line in
          ["log error", message, member, "set `advertise`"].allSatisfy { line.text.contains($0) }
        }
      }
    }
  }
}
