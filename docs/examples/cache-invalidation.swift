import Grapevine

let invalidations = ClusterTopic<String>("invalidate")

/// A cache in front of a shared database; whoever changes a row tells all caches to drop it.
actor Cache {
  private(set) var rows = ["user/1": "cached", "user/2": "cached"]

  func follow(_ node: Node) throws {
    try node.receive(invalidations) { key, _ in
      await self.drop(key)
    } onMissed: { _ in
      // After a long partition nobody can tell which rows have changed.
      await self.dropAll()
    }
  }

  private func drop(_ key: String) { rows[key] = nil }
  private func dropAll() { rows = [:] }
}

/// Three servers, of which one changes a row.
@main
struct Servers {
  static func main() async throws {
    let servers = try ["web-1", "web-2", "web-3"].map { (node: try start($0), cache: Cache()) }
    for (node, cache) in servers {
      // Listen first, then join: so no message comes too early.
      try await cache.follow(node)
      try await node.join([servers[0].node.address.description])
    }

    try servers[0].node.broadcast(invalidations, "user/1")

    for (node, cache) in servers {
      while await cache.rows["user/1"] != nil { try await Task.sleep(for: .milliseconds(1)) }
      print("\(node.name) still caches", await cache.rows.keys.sorted())
    }
    for (node, _) in servers { try await node.leave() }
  }

  static func start(_ name: String) throws -> Node {
    try Node(Node.Configuration(name: name, bind: "127.0.0.1:0"))
  }
}
