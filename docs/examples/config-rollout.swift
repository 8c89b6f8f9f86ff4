import Grapevine

/// Three services take over what the operator sets, who sees when all have done so.
@main
struct ConfigRollout {
  static let wanted = ClusterKey<String>("config/http")
  static let running = ClusterKey<String>("runs/http")

  static func main() async throws {
    let publisher = try start("operator")
    let services = try ["web-1", "web-2", "web-3"].map(start)
    for service in services {
      Task { try await follow(on: service) }
      try await service.join([publisher.address.description])
    }

    let states = publisher.view(of: running)
    for release in ["3 retries", "5 retries"] {
      try publisher.set(wanted, release)
      for await state in states where state.values == services.map({ _ in release }) { break }
      print("all run with \(release)")
    }
    for node in services + [publisher] { node.close() }
  }

  /// Applies the operator's settings, and says which the service runs with.
  static func follow(on node: Node) async throws {
    for await settings in node.view(of: wanted) {
      guard let setting = settings.first(where: { $0.member.name == "operator" }) else { continue }
      print("\(node.name) takes over \(setting.value)")
      try node.set(running, setting.value)
    }
  }

  static func start(_ name: String) throws -> Node {
    try Node(Node.Configuration(name: name, bind: "127.0.0.1:0"))
  }
}
