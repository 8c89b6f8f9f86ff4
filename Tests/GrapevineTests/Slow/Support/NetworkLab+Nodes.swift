import TestSupport

extension NetworkLab {
  /// Starts a node in a child process on `host`, through the `launcher` command if there is one.
  func start(
    _ name: String,
    on host: Int,
    bind: String? = nil,
    interval: Duration,
    expiry: Duration = .seconds(60),
    options: [String] = [],
    launcher: [String] = []
  ) throws -> ChildNode {
    let own =
      switch family {
      case .ipv4: "\(Self.address(of: host)):7000"
      case .ipv6: "[\(Self.longAddress(of: host))]:7000"
      }
    return try ChildNode(
      name,
      bind: bind ?? own,
      interval: interval,
      expiry: expiry,
      options: options,
      launcher: self.launcher(on: host) + launcher
    )
  }

  /// Starts node `a` on host 1, `b` on host 2 and so on, and waits until they know each other.
  func startAll(
    interval: Duration,
    expiry: Duration = .seconds(60),
    options: [String] = []
  ) async throws -> [ChildNode] {
    var nodes: [ChildNode] = []
    for (letter, host) in zip("abcdefgh", 1...hostCount) {
      nodes.append(
        try start(
          String(letter),
          on: host,
          interval: interval,
          expiry: expiry,
          options: options
        )
      )
    }
    try await gather(nodes, interval: interval)
    return nodes
  }
}
