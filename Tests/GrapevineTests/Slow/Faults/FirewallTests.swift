import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests that connections broken by firewalls, proxies or pauses aren't mistaken for a process
/// exit.
@Suite(.amongFew, .timeLimit(.minutes(3)))
struct FirewallTests {
  private static let interval = Duration.milliseconds(500)

  private static func waitForConnections(of nodes: [ChildNode], count: Int) async throws {
    for node in nodes {
      let deadline = ContinuousClock.now + .seconds(30)
      while try await node.metric("liveness") != count {
        try #require(.now < deadline, "\(node.name) has not \(count) liveness connections")
        try await Task.sleep(for: interval)
      }
    }
  }

  private static func ways(_ node: ChildNode) -> [Substring] {
    node.lines.filter { $0.text.contains("member is down") }.compactMap(\.words.last)
  }

  /// Rejects packets at the first host, with the chain `input` or `output`.
  private static func reject(_ rule: String, in chain: String, _ lab: NetworkLab) throws {
    let table = "table inet lab { chain rules { type filter hook \(chain) priority 0; \(rule); }; }"
    try lab.run("nft '\(table)'", on: 1)
  }

  enum Fault: CaseIterable {
    case rejectIn, rejectOut, destroyedSockets, flushedConntrack, pause, fullAcceptQueue
  }

  @Test(arguments: Fault.allCases)
  func `A connection fault brings no member down, and a later kill is detected as an exit`(
    fault: Fault
  ) async throws {
    let lab = try NetworkLab(hosts: 4)
    if fault == .fullAcceptQueue { try lab.run("sysctl -qw net.core.somaxconn=4", on: 1) }
    if fault == .flushedConntrack {
      try Self.reject("meta l4proto tcp ct state invalid reject with tcp reset", in: "input", lab)
      try lab.run("sysctl -qw net.netfilter.nf_conntrack_tcp_loose=0", on: 1)
    }
    let nodes = try await lab.startAll(interval: Self.interval)
    try await Self.waitForConnections(of: nodes, count: 3)
    try await cause(fault, at: nodes[0], lab)
    try await Task.sleep(for: .seconds(4))
    #expect(nodes.flatMap(Self.ways) == [], "\(transcripts(nodes))")
    try lab.run("nft flush ruleset", on: 1)
    try await Self.waitForConnections(of: nodes, count: 3)
    let killed = MonotonicClock.now()
    nodes[0].end()
    for node in nodes.dropFirst() {
      _ = try await node.event("down a#", after: killed)
      try await eventually("it is logged") { Self.ways(node) == ["by=exit"] }
    }
  }

  private func cause(_ fault: Fault, at node: ChildNode, _ lab: NetworkLab) async throws {
    let destroy = "ss -K -t state established"
    switch fault {
    case .rejectIn, .rejectOut:
      let chain = fault == .rejectIn ? "input" : "output"
      try Self.reject("meta l4proto tcp reject with tcp reset", in: chain, lab)
      // An idle connection would never trigger the rule.
      try lab.run(destroy, on: 2)
    case .destroyedSockets: try lab.run(destroy, on: 1)
    case .flushedConntrack: try lab.run("conntrack -F", on: 1)
    case .pause, .fullAcceptQueue:
      node.signal(SIGSTOP)
      if fault == .fullAcceptQueue {
        let client = "socat -u -T 1 TCP:\(NetworkLab.address(of: 1)):7000,connect-timeout=1 -"
        try lab.run("sh -c 'for i in 1 2 3 4 5 6 7 8; do \(client) >/dev/null 2>&1 & done'", on: 2)
        try lab.run(destroy, on: 1)
      }
      try await Task.sleep(for: .seconds(1))
      node.signal(SIGCONT)
    }
  }

  @Test(arguments: ["input", "output"])
  func `A host that rejects all traffic is detected by timeout, not as an exit`(chain: String)
    async throws
  {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: Self.interval)
    try await Self.waitForConnections(of: nodes, count: 3)
    let cut = MonotonicClock.now()
    try Self.reject("reject", in: chain, lab)
    try lab.run("ss -K -t state established", on: 1)
    try await Task.sleep(for: .seconds(6))
    #expect(!nodes.flatMap(Self.ways).contains("by=exit"))
    for node in nodes {
      let down = node.first("event down", after: cut)
      #expect(down.map { $0.time > cut + .seconds(2) } ?? true, "\(transcripts(nodes))")
    }
    for node in nodes.dropFirst() { #expect(Self.ways(node).count <= 1) }
  }

  @Test func `Restarting a TCP proxy causes no suspicion`() async throws {
    let lab = try NetworkLab(hosts: 4)
    // Connections to the node's port go to the proxy, and packets to the node.
    let redirect = "type nat hook prerouting priority 0; tcp dport 7000 redirect to :7001;"
    try lab.run("nft 'table ip proxy { chain rules { \(redirect) }; }'", on: 1)
    let proxy = "socat TCP-LISTEN:7001,fork,reuseaddr TCP:\(NetworkLab.address(of: 1)):7000"
    let start = "setsid \(proxy) >/dev/null 2>&1 & proxy=$!; sleep 0.2"
    try lab.run(start, on: 1)
    let nodes = try await lab.startAll(interval: Self.interval)
    try await Self.waitForConnections(of: Array(nodes.dropFirst()), count: 2)
    try lab.run("kill -TERM -$proxy")
    try await Task.sleep(for: .seconds(2))
    try lab.run(start, on: 1)
    try await Task.sleep(for: .seconds(2))
    for node in nodes { #expect(try await node.metric("accusations") == 0) }
  }

  @Test(arguments: [[], ["tcp-only"]])
  func `A killed process is detected by its exit`(options: [String]) async throws {
    let nodes = try ["a", "b", "c", "d"].map {
      try ChildNode($0, interval: Self.interval, options: options)
    }
    try await gather(nodes, interval: Self.interval)
    try await Self.waitForConnections(of: nodes, count: 3)
    nodes[0].end()
    for node in nodes.dropFirst() {
      try await eventually("it is logged") { Self.ways(node) == ["by=exit"] }
    }
  }

  @Test func `Liveness connections use at most a quarter of the descriptors`() async throws {
    // The child would inherit descriptors from `swift test`.
    let script = #"for n in {3..15}; do exec {n}>&-; done; exec prlimit --nofile=16 "$@""#
    let launcher = ["bash", "-c", script, "bash"]
    let short = try ChildNode("short", interval: Self.interval, launcher: launcher)
    let others = try ["a", "b", "c"].map { try ChildNode($0, interval: Self.interval) }
    try await gather(others + [short], interval: Self.interval)
    var count = try await short.metric("liveness")
    for node in others { count += try await node.metric("liveness") - 2 }
    #expect((1...4).contains(count))
  }
}
