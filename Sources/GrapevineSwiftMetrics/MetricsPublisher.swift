#if SwiftMetrics
  public import Grapevine
  public import Metrics

  /// Publishes a node's metrics to swift-metrics, with the names and labels of
  /// ``/Grapevine/NodeMetrics/prometheusText(labels:)``.
  ///
  /// ```swift
  /// let publisher = MetricsPublisher(node, labels: ["cluster": "eu"])
  /// let publishing = Task { await publisher.run(every: .seconds(10)) }
  /// ```
  ///
  /// Counters are incremented by what the node counted since the last publication, and gauges are
  /// published as meters. The publisher destroys a meter once its value no longer exists, for
  /// example because a member expired. After the node is closed, the publisher publishes the final
  /// values once and then destroys all of the node's metrics.
  ///
  /// In label values, `"`, `\`, `%` and control characters are percent-encoded, such as `%22`. This
  /// is necessary because other nodes choose their own names, and some backends don't escape label
  /// values.
  ///
  /// The publisher keeps its node alive until it has destroyed the metrics. Wait until the old
  /// node's metrics are destroyed before you publish a new node with the same labels. Many backends
  /// identify metrics by name and labels, so destroying the old metrics would also destroy the new
  /// ones.
  public actor MetricsPublisher {
    private struct Key: Hashable {
      let name: String
      let labels: [MetricFamily.Label]
    }

    /// Nil once the metrics of a closed node have been destroyed.
    private var node: Node?
    private let constantLabels: [MetricFamily.Label]
    private let factory: any MetricsFactory
    private let isWanted: @Sendable (String) -> Bool
    private var counters: [Key: (counter: Counter, published: Double)] = [:]
    private var meters: [Key: Meter] = [:]

    /// Creates a publisher, which publishes nothing until ``publish()`` or ``run(every:)`` is
    /// called.
    ///
    /// - Parameters:
    ///   - node: The node whose metrics to publish.
    ///   - labels: Labels to add to all metrics. Their names are adjusted as in
    ///     ``/Grapevine/NodeMetrics/prometheusText(labels:)``. If a process has several nodes, give
    ///     each node a different label value.
    ///   - factory: The factory for counters and meters.
    ///   - isWanted: Returns whether to publish the metric with this name; by default all are
    ///     published. In large clusters, leave out the `grapevine_peer_…` metrics: each node has
    ///     about eight of these metrics for every member.
    public init(
      _ node: Node,
      labels: KeyValuePairs<String, String> = [:],
      factory: any MetricsFactory = MetricsSystem.factory,
      where isWanted: @escaping @Sendable (String) -> Bool = { _ in true }
    ) {
      self.node = node
      constantLabels = MetricFamily.Label.constant(labels)
      self.factory = factory
      self.isWanted = isWanted
    }

    /// Publishes the current values.
    ///
    /// If the node is closed, this call publishes the final values and then destroys the metrics.
    ///
    /// - Complexity: O(members).
    public func publish() {
      guard let node else { return }
      // Read the status first, so that a node that closes during this call is published once more.
      let isClosed = node.status == .closed
      var staleMeters = meters
      for family in node.metrics.families where isWanted(family.name) {
        for sample in family.samples {
          let key = Key(name: family.name, labels: sample.labels)
          switch family.kind {
          case .counter: increment(key, to: sample.value)
          case .gauge:
            meter(key).set(sample.value)
            staleMeters[key] = nil
          }
        }
      }
      for (key, meter) in staleMeters {
        meter.destroy()
        meters[key] = nil
      }
      if isClosed { destroyMetrics() }
    }

    /// Publishes regularly until the task is cancelled, and then once more.
    ///
    /// If the node is still open then, its last values stay in the backend, and a later publication
    /// continues from them. To destroy the metrics, close the node before you cancel the task, or
    /// call ``publish()`` after closing it.
    ///
    /// Closing the node doesn't end the call. The call destroys the metrics within one `interval`,
    /// and then waits to be cancelled. You can therefore run it in a `ServiceGroup`, which shuts
    /// down if a service returns early.
    ///
    /// - Parameter interval: The time between two publications.
    public func run(every interval: Duration = .seconds(10)) async {
      repeat {
        publish()
        try? await Task.sleep(for: interval)
      } while !Task.isCancelled
      publish()
    }

    /// Destroys all published metrics and releases the node.
    private func destroyMetrics() {
      for entry in counters.values { entry.counter.destroy() }
      for meter in meters.values { meter.destroy() }
      counters = [:]
      meters = [:]
      node = nil
    }

    private func increment(_ key: Key, to value: Double) {
      let existing = counters[key]
      let counter =
        existing?.counter
        ?? Counter(label: key.name, dimensions: dimensions(key), factory: factory)
      let published = existing?.published ?? 0
      // Increment even by zero, so that the backend exports the counter from the start.
      counter.increment(by: Int64(max(0, value - published)))
      counters[key] = (counter, max(value, published))
    }

    private func meter(_ key: Key) -> Meter {
      if let meter = meters[key] { return meter }
      let meter = Meter(label: key.name, dimensions: dimensions(key), factory: factory)
      meters[key] = meter
      return meter
    }

    private func dimensions(_ key: Key) -> [(String, String)] {
      MetricFamily.Label.joined(constantLabels, key.labels).map {
        ($0.name, Self.escaped($0.value))
      }
    }

    private static func escaped(_ value: String) -> String {
      var escaped = ""
      for scalar in value.unicodeScalars {
        switch scalar {
        case "\"", "\\", "%", "\0"..."\u{1F}", "\u{7F}":
          let digits = String(scalar.value, radix: 16, uppercase: true)
          escaped += digits.utf8.count == 1 ? "%0\(digits)" : "%\(digits)"
        default: escaped.unicodeScalars.append(scalar)
        }
      }
      return escaped
    }
  }
#endif
