import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests seed names against a real DNS server whose answers are wrong, late or missing.
@Suite(
  .inTurn,
  .serialized,
  .timeLimit(.minutes(3))
)
struct NameServiceTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)
  private static let name = "cluster.lab"
  /// The host of the name server.
  private static let server = 4

  @Test func `A node follows changes in the DNS records of its seed`() async throws {
    let lab = try makeLab()
    try startServer(in: lab)
    try answer([NetworkLab.address(of: 1)], in: lab)
    let nodes = [
      try lab.start("a", on: 1, interval: interval),
      try lab.start("b", on: 2, interval: interval, options: Self.options),
      // This node has no seeds.
      try lab.start("c", on: 3, interval: interval),
    ]
    try await agree(Array(nodes[..<2]))
    #expect(nodes[2].story(of: "a").isEmpty)
    try answer([NetworkLab.address(of: 1), NetworkLab.address(of: 3)], in: lab)
    try await agree(nodes)
    // A running node stays a member after it is removed from the DNS records.
    try answer([NetworkLab.address(of: 3)], in: lab)
    try await Task.sleep(for: .seconds(2))
    try await agree(nodes)
    for node in nodes { #expect(node.first("event down", after: .zero) == nil) }
  }

  @Test func `A seed name that fails to resolve at first is retried`() async throws {
    let lab = try makeLab()
    let nodes = [
      try lab.start("a", on: 1, interval: interval),
      try lab.start("b", on: 2, interval: interval, options: Self.options),
    ]
    // No server at all, then one that does not know the name, then one that does.
    try await Task.sleep(for: .seconds(2))
    try startServer(in: lab)
    try await Task.sleep(for: .seconds(2))
    #expect(nodes[1].story(of: "a").isEmpty)
    try answer([NetworkLab.address(of: 1)], in: lab)
    try await agree(nodes, within: .seconds(60))
  }

  @Test(arguments: [false, true])
  func `A seed name with IPv4 and IPv6 addresses leads to one cluster`(isHalfDead: Bool)
    async throws
  {
    let lab = try makeLab()
    for host in 1...3 {
      let address = "\(NetworkLab.longAddress(of: host))/64"
      try lab.run("ip -n host\(host) address add \(address) dev eth0 nodad")
    }
    try startServer(in: lab)
    // The name leads to the first host over IPv4 only, or over both families.
    let long = NetworkLab.longAddress(of: isHalfDead ? 99 : 1)
    try answer([NetworkLab.address(of: 1), long], in: lab)
    let nodes = try zip(["a", "b", "c"], 1...3).map { name, host in
      try lab.start(name, on: host, bind: ":7000", interval: interval, options: Self.options)
    }
    try await agree(nodes, within: .seconds(60))
    for node in nodes { #expect(node.first("event down", after: .zero) == nil) }
  }

  @Test func `A DNS answer that is too large for one packet is read completely`() async throws {
    let lab = try makeLab()
    try startServer(in: lab)
    // Most addresses are unused; the real one may appear anywhere in the answer.
    let nobody = (100..<220).map { "10.77.0.\($0)" }
    try answer(nobody + [NetworkLab.address(of: 1)], in: lab)
    let nodes = [
      try lab.start("a", on: 1, interval: interval),
      try lab.start("b", on: 2, interval: interval, options: Self.options),
    ]
    try await agree(nodes, within: .seconds(120))
  }

  @Test func `An unreachable DNS server blocks neither gossip nor leaving`() async throws {
    let lab = try makeLab()
    try startServer(in: lab)
    try answer([NetworkLab.address(of: 1)], in: lab)
    let nodes = try zip(["a", "b", "c"], 1...3).map { name, host in
      try lab.start(name, on: host, interval: interval, options: Self.options)
    }
    try await agree(nodes)
    let cut = MonotonicClock.now()
    try lab.unplug(Self.server)
    for round in 1...10 {
      for node in nodes {
        try await node.ask("set key \(node.name)-\(round)", answer: "version")
        // Meanwhile the server doesn't answer, so each lookup hangs for seconds.
        try await agree(nodes)
      }
      try await Task.sleep(for: interval * 5)
    }
    for node in nodes {
      #expect(try await node.metric("pauses") == 0)
      #expect(try await node.metric("accusations") == 0)
      #expect(node.first("event down", after: cut) == nil, "\(transcripts(nodes))")
    }
    // The hanging lookups don't keep a node from leaving either.
    nodes[2].tell("leave")
    for node in nodes[..<2] { _ = try await node.event("left c#", after: cut) }
  }

  private static let options = ["seed=\(name)", "seed-interval=500"]

  /// Creates three hosts for nodes and one for the DNS server that they all use.
  private func makeLab() throws(NoLab) -> NetworkLab {
    let lab = try NetworkLab(hosts: Self.server, sharesMounts: true)
    try lab.run(
      """
      printf 'nameserver \(NetworkLab.address(of: Self.server))\\n' >/run/resolv.conf &&
      printf 'options timeout:1 attempts:2\\n' >>/run/resolv.conf &&
      mount --bind /run/resolv.conf /etc/resolv.conf
      """
    )
    return lab
  }

  /// Starts a DNS server without any records.
  private func startServer(in lab: NetworkLab) throws(NoLab) {
    try lab.run(
      """
      : >/run/names && ip netns exec host\(Self.server) dnsmasq --conf-file=/dev/null \
      --no-resolv --no-hosts --addn-hosts=/run/names --local=/lab/ --user=root --group=root \
      --listen-address=\(NetworkLab.address(of: Self.server)) --bind-interfaces \
      --pid-file=/run/dnsmasq.pid
      """
    )
  }

  /// Makes the seed name resolve to these addresses.
  private func answer(_ addresses: [String], in lab: NetworkLab) throws(NoLab) {
    let lines = addresses.map { "\($0) \(Self.name)" }.joined(separator: "\\n")
    try lab.run("printf '\(lines)\\n' >/run/names && kill -HUP $(cat /run/dnsmasq.pid)")
  }
}
