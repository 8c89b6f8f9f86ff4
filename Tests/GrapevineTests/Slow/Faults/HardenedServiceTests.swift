import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests nodes under a service manager's restrictions and socket activation.
@Suite(
  .inTurn,
  .serialized,
  .timeLimit(.minutes(2))
)
struct HardenedServiceTests {
  private let interval = Duration.milliseconds(100)

  /// A launcher that restricts `/proc` like systemd's `ProcSubset=pid`, which requires root.
  private let hidingSystem =
    getuid() == 0
    ? [
      "unshare", "--mount", "sh", "-c",
      "mount -t proc -o subset=pid proc /proc && exec \"$@\"", "sh",
    ] : []

  @Test(arguments: AddressFamily.allCases)
  func `A node without netlink access finds its address and resolves names`(
    family: AddressFamily
  ) async throws {
    let lab = try NetworkLab(hosts: 2, family: family)
    let nodes = try (1...2).map { host in
      try lab.start(
        host == 1 ? "a" : "b",
        on: host,
        bind: ":7000",
        interval: interval,
        options: ["no-netlink=1"],
        launcher: hidingSystem
      )
    }
    let address = family == .ipv4 ? "10.77.0.1:7000" : "[fd77::1]:7000"
    #expect(try await nodes[0].address() == address)
    #expect(try await nodes[0].ask("lookup localhost", answer: "lookup").text.contains("1:7000"))
    try await gather(nodes, interval: interval)
    try await agree(nodes)
  }

  @Test func `A node uses IPv4 if a filter forbids IPv6`() async throws {
    let lab = try NetworkLab(hosts: 2)
    let nodes = try ["a", "b"].enumerated().map {
      try lab.start($1, on: $0 + 1, bind: ":7000", interval: interval, options: ["no-ipv6=1"])
    }
    try await gather(nodes, interval: interval)
    try await agree(nodes)
  }

  @Test func `A socket-activated node picks its own sockets from those passed to the service`()
    async throws
  {
    let lab = try NetworkLab(hosts: 2)
    let names = ["web:grapevine:grapevine", "web.socket:web.socket:web.socket"]
    let nodes = try (1...2).map { host in
      try lab.start(
        host == 1 ? "a" : "b",
        on: host,
        interval: interval,
        options: [
          "activated=7100:\(names[host - 1])", "interface=eth0",
        ]
      )
    }
    #expect(try await nodes[0].address() == "10.77.0.1:7100")
    #expect(try await nodes[1].address() == "10.77.0.2:7100")
    try await gather(nodes, interval: interval)
    try await agree(nodes)
  }
}
