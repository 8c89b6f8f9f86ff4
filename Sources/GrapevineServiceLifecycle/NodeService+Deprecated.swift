#if ServiceLifecycle
  public import Grapevine

  extension NodeService {
    /// Creates a service from a running node, which drains only if it is a participant.
    @available(*, deprecated, renamed: "init(_:joining:timeout:drain:)")
    public init(
      _ node: Node,
      joining addresses: [String] = [],
      timeout: Duration? = nil,
      handOver: Duration
    ) {
      self.init(node, joining: addresses, timeout: timeout)
      drain = { $0.shardState == .participant ? handOver : .zero }
    }

    /// Creates a service that starts a node, which drains only if it is a participant.
    @available(*, deprecated, renamed: "init(_:joining:timeout:drain:prepare:)")
    public init(
      _ configuration: Node.Configuration,
      joining addresses: [String] = [],
      timeout: Duration? = nil,
      handOver: Duration,
      prepare: @escaping @Sendable (Node) throws -> Void = { _ in }
    ) {
      self.init(configuration, joining: addresses, timeout: timeout, prepare: prepare)
      drain = { $0.shardState == .participant ? handOver : .zero }
    }
  }
#endif
