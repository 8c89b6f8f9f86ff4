/// Hosts in separate network namespaces, connected by a router that can drop their packets.
struct Network {
  private let router: Child
  private var namespaces: [String: Child] = [:]

  init(hosts: [String]) async throws {
    router = try await Self.makeNamespace(["unshare", "--user", "--map-root-user", "--net"])
    var script = "echo 1 >/proc/sys/net/ipv4/ip_forward; ip link set lo up\n"
    for (index, host) in hosts.enumerated() {
      let namespace = try await Self.makeNamespace(Self.enter(router) + ["unshare", "--net"])
      namespaces[host] = namespace
      script += """
        ip link add port\(index) type veth peer name eth0 netns \(namespace.id)
        ip address add 10.77.0.1 peer \(host) dev port\(index)
        ip link set port\(index) up
        printf '%s\\n' 'link set lo up' 'link set eth0 up' 'address add \(host) dev eth0' \
          'route add default via 10.77.0.1 dev eth0 onlink' |
          nsenter --target \(namespace.id) --net ip -batch -

        """
    }
    try await run(script)
  }

  /// Returns the prefix that makes a command run on `host`.
  func launcher(on host: String) throws -> [String] {
    guard let namespace = namespaces[host] else { throw Failure("there is no host \(host)") }
    return Self.enter(namespace)
  }

  /// Silently drops the packets in one direction.
  func drop(from sources: [String], to destinations: [String]) async throws {
    let rules = sources.flatMap { source in
      destinations.map { "ip rule add from \(source) to \($0) blackhole" }
    }
    try await run(rules.joined(separator: "\n"))
  }

  func cut(_ hosts: [String], from others: [String]) async throws {
    try await drop(from: hosts, to: others)
    try await drop(from: others, to: hosts)
  }

  func heal() async throws { try await run("while ip rule delete blackhole; do :; done") }

  private func run(_ script: String) async throws {
    try await Child.run(Self.enter(router) + ["sh", "-ec", script])
  }

  private static func enter(_ namespace: Child) -> [String] {
    ["nsenter", "--target", "\(namespace.id)", "--user", "--net", "--preserve-credentials"]
  }

  private static func makeNamespace(_ command: [String]) async throws -> Child {
    let child = try await Child(command + ["sh", "-c", "echo ready; exec sleep infinity"])
    try await eventually("the namespace exists") {
      guard child.isRunning else { throw Failure("no network namespace: \(child.output)") }
      return child.output == "ready\n"
    }
    return child
  }
}
