#if !SwiftMetrics
  public import Grapevine

  /// Publishes a node's metrics to swift-metrics; needs the package trait `SwiftMetrics`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "SwiftMetrics" where your Package.swift names grapevine: \
      .package(…, traits: ["SwiftMetrics"])
      """
  )
  public actor MetricsPublisher {
    /// A stub that accepts the real initializer's arguments.
    public init(
      _ node: Node,
      labels: KeyValuePairs<String, String> = [:],
      factory: Any = (),
      where isWanted: @escaping @Sendable (String) -> Bool = { _ in true }
    ) {}

    /// Never called.
    public func publish() {}

    /// Never called.
    public func run(every interval: Duration = .seconds(10)) async {}
  }
#endif
