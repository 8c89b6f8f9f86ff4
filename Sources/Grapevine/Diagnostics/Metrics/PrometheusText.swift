/// Renders node metrics in the Prometheus text format.
extension NodeMetrics {
  /// Returns the metrics in the Prometheus text format.
  ///
  /// Serve the text with the content type `text/plain; version=0.0.4; charset=utf-8`.
  /// `docs/operations/metrics.md` describes each metric.
  ///
  /// - Parameter labels: Labels to add to all samples, such as `["cluster": "eu"]`. Invalid
  ///   characters in names become underscores. A name that a built-in metric uses, such as `node`,
  ///   or that begins with two underscores, gets the prefix `exported_`, as in Prometheus. If a
  ///   name occurs twice, the last value wins.
  /// - Returns: The text. The metrics `grapevine_peer_…` have a sample for each peer; in a large
  ///   cluster leave them out with ``withoutPeers``.
  /// - Complexity: O(members).
  public func prometheusText(labels: KeyValuePairs<String, String> = [:]) -> String {
    var page = PrometheusPage(labels)
    page.write(families)
    return page.text
  }

  /// Returns the metrics of several nodes in one process as one page.
  ///
  /// Prometheus rejects a page that describes a metric twice, so you can't concatenate the results
  /// of ``prometheusText(labels:)``.
  ///
  /// ```swift
  /// let nodes = [node]
  /// let page = NodeMetrics.prometheusText(of: nodes.map(\.metrics))
  /// ```
  ///
  /// Each sample has the label `node` with the node's name. If two nodes have the same name,
  /// because the process belongs to two clusters, the label includes their addresses:
  /// `web-1@10.0.0.7:7000`. If two nodes have the same name and the same address, only the last of
  /// them is on the page.
  ///
  /// - Parameters:
  ///   - nodes: The metrics of the nodes, each from ``Node/metrics``.
  ///   - labels: Labels to add to all samples, as in ``prometheusText(labels:)``.
  /// - Returns: The text; empty if there are no nodes.
  /// - Complexity: O(sum of the members that each node knows).
  public static func prometheusText(
    of nodes: [NodeMetrics],
    labels: KeyValuePairs<String, String> = [:]
  ) -> String {
    let counts = Dictionary(nodes.map { ($0.id.name, 1) }, uniquingKeysWith: +)
    func nodeLabel(_ node: NodeMetrics) -> String {
      counts[node.id.name] == 1 ? node.id.name : "\(node.id.name)@\(node.address)"
    }
    let lastIndex = Dictionary(nodes.indices.map { (nodeLabel(nodes[$0]), $0) }) { $1 }
    var page = PrometheusPage(labels)
    for (index, node) in nodes.enumerated() where lastIndex[nodeLabel(node)] == index {
      page.write(node.families, of: nodeLabel(node))
    }
    return page.text
  }
}

/// Builds a page in the Prometheus exposition format 0.0.4, which groups samples by metric.
struct PrometheusPage {
  /// Each metric's header and samples, in order of first appearance.
  private var sections: [String] = []
  /// The index in `sections` for each metric name.
  private var sectionIndices: [String: Int] = [:]
  private let constantLabels: [MetricFamily.Label]

  init(_ labels: KeyValuePairs<String, String>) {
    constantLabels = MetricFamily.Label.constant(labels)
  }

  var text: String { sections.joined() }

  /// Adds metrics, with a `node` label unless `node` is nil.
  mutating func write(_ families: [MetricFamily], of node: String? = nil) {
    let label = node.map { MetricFamily.Label(LabelName.node.rawValue, $0) }
    var shared = constantLabels
    if let label { shared.append(label) }
    for family in families {
      let index = sectionIndex(of: family)
      for sample in family.samples {
        let own = sample.labels.filter { label == nil || $0.name != label?.name }
        let labels = MetricFamily.Label.joined(shared, own)
        sections[index] += Self.line(family.name, labels, sample.value)
      }
    }
  }

  /// Returns the index of the metric's section, creating it with its header if needed.
  private mutating func sectionIndex(of family: MetricFamily) -> Int {
    if let index = sectionIndices[family.name] { return index }
    sectionIndices[family.name] = sections.count
    sections.append(
      "# HELP \(family.name) \(family.help)\n# TYPE \(family.name) \(family.kind.rawValue)\n"
    )
    return sections.count - 1
  }

  private static func line(
    _ name: String,
    _ labels: [MetricFamily.Label],
    _ value: Double
  ) -> String {
    let labels = labels.map { "\($0.name)=\"\(escaped($0.value))\"" }.joined(separator: ",")
    return "\(name)\(labels.isEmpty ? "" : "{\(labels)}") \(formatted(value))\n"
  }

  /// Formats a value, omitting the decimal point for integers that a `Double` represents exactly.
  private static func formatted(_ value: Double) -> String {
    guard abs(value) < 0x1p53, value == value.rounded() else { return "\(value)" }
    return "\(Int(value))"
  }

  private static func escaped(_ value: String) -> String {
    var escaped = ""
    for scalar in value.unicodeScalars {
      switch scalar {
      case "\\": escaped += "\\\\"
      case "\"": escaped += "\\\""
      case "\n": escaped += "\\n"
      default: escaped.unicodeScalars.append(scalar)
      }
    }
    return escaped
  }
}
