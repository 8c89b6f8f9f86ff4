import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests paths that carry small packets but silently drop large ones.
@Suite(
  .inTurn,
  .serialized,
  .timeLimit(.minutes(3))
)
struct SizeTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)

  /// Returns the number of IPv4 and IPv6 fragments that the hosts have created.
  private func fragmentCount(in lab: NetworkLab) throws -> Int {
    try (1...lab.hostCount).reduce(0) { sum, host in
      let ipv4 = try lab.run("cat /proc/net/snmp", on: host).split(separator: "\n")
        .filter { $0.hasPrefix("Ip:") }.map { $0.split(separator: " ") }
      let column = try #require(ipv4.first?.firstIndex(of: "FragCreates"))
      let ipv6 = try lab.run("cat /proc/net/snmp6", on: host).split(separator: "\n")
        .map { $0.split { $0 == " " || $0 == "\t" } }.first { $0.first == "Ip6FragCreates" }
      let counts = [ipv4.last?[column], ipv6?.last].map { $0.flatMap { Int($0) } }
      return try counts.reduce(sum) { try $0 + #require($1) }
    }
  }

  /// Uses the smallest MTU that IPv6 allows.
  ///
  /// The case with a larger packet size shows that the fragment counters work.
  @Test(arguments: AddressFamily.allCases, [nil, 1_300])
  func `By default, no packet is fragmented at an MTU of 1,280 bytes`(
    family: AddressFamily,
    packetSize: Int?
  ) async throws {
    let lab = try NetworkLab(hosts: 3, family: family)
    for host in 1...3 { try lab.setMaximumUnit(1_280, of: host) }
    let nodes = try await lab.startAll(
      interval: interval,
      options: packetSize.map { ["packet=\($0)"] } ?? []
    )
    try await exchange("few 20 300", nodes)
    try await exchange("many 200 300", nodes)
    // Whether whole entries fill a packet depends on timing, but the pieces of a large one do.
    try await exchange("large 1 5000", nodes)
    let count = try fragmentCount(in: lab)
    #expect((count > 0) == (packetSize != nil), "\(count) fragments")
  }

  @Test func `State replicates over TCP when large datagrams are dropped`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval)
    for host in 1...4 {
      try lab.drop(PacketFilter(.isDatagram, .isLonger(than: 600)), sentBy: host)
    }
    // First, little enough state for UDP, in packets too large for the path; then enough for TCP.
    try await exchange("few 20 300", nodes)
    try await exchange("many 400 300", nodes)
    var fallbacks = 0
    for node in nodes { fallbacks += try await node.metric("streamFallbacks") }
    #expect(fallbacks > 0)
  }

  @Test func `A host with a small MTU receives all state`() async throws {
    let lab = try NetworkLab(hosts: 4)
    // TCP negotiates its segment size, but UDP senders never learn of the limit.
    try lab.setMaximumUnit(800, of: 4)
    let nodes = try await lab.startAll(interval: interval)
    try await exchange("few 20 300", nodes)
    try await exchange("many 400 300", nodes)
    #expect(try await nodes[3].metric("streamFallbacks") > 0)
  }

  @Test func `A host without UDP connectivity receives all state over TCP`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval)
    try lab.drop(PacketFilter(.isDatagram), sentBy: 4)
    try lab.drop(PacketFilter(.isDatagram), onWayTo: 4)
    let start = MonotonicClock.now()
    for round in 1...3 {
      try await exchange("few-\(round) 20 300", nodes)
      // A small change reaches the others too.
      try await nodes[3].ask("set round \(round)", answer: "version")
      try await agree(nodes)
    }
    // The warning needs several answers over streams, so the state may arrive before it.
    for node in nodes[..<3] {
      try await eventually("\(node.name) warns", within: .seconds(20)) {
        node.first("log warning \(node.name): packets do not", after: start) != nil
      }
    }
  }

  @Test func `The largest values arrive in both directions at a host without TCP`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: .milliseconds(500))
    try lab.run("ip rule add ipproto tcp blackhole", on: 4)
    try await exchange("large 1 1048576", nodes)
    try await exchange("small 1 8", nodes)
    #expect(try await nodes[3].metric("streamsFailed") > 0)
  }

  /// Lowers the MTU at the switch, which drops large datagrams and large TCP segments alike.
  @Test func `Data that is too large for a path doesn't block small updates`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval, options: ["stream-timeout=1000"])
    let start = MonotonicClock.now()
    try lab.run("ip link set port4 mtu 600")
    try await nodes[0].ask("fill few 20 300", answer: "version")
    for count in 1...5 {
      try await Task.sleep(for: interval * 5)
      for (node, other) in [(nodes[1], nodes[3]), (nodes[3], nodes[1])] {
        try await node.ask("set short-\(count) value", answer: "version")
        let what = "event set \(node.name)#"
        try await eventually("\(other.name) knows what \(node.name) says") {
          other.lines.contains {
            $0.text.hasPrefix(what) && $0.words.last == "short-\(count)"
          }
        }
      }
    }
    let value = try await nodes[3].ask("size a few-19", answer: "size")
    #expect(value.text == "size none")
    for node in nodes {
      #expect(node.first("event down", after: start) == nil, "\(transcripts(nodes))")
    }
    try await eventually("the host says that it is behind") {
      nodes[3].first("log warning d: a member's changes don't arrive", after: start) != nil
    }
    try lab.run("ip link set port4 mtu 1500")
    try await agree(nodes, within: .seconds(60))
  }

  /// Writes keys on every node, waits for convergence, and expects that no member goes down.
  private func exchange(
    _ what: String,
    _ nodes: [ChildNode],
    within limit: Duration = .seconds(20)
  ) async throws {
    let start = MonotonicClock.now()
    for node in nodes { try await node.ask("fill \(what)", answer: "version") }
    try await agree(nodes, within: limit)
    report("\(what): all agree after \(MonotonicClock.now().since(start).wholeMilliseconds) ms")
    for node in nodes {
      #expect(node.first("event down", after: start) == nil, "\(transcripts(nodes))")
    }
  }
}
