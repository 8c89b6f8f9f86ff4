/// A metric with its samples, in the data model of Prometheus and similar systems.
public struct MetricFamily: Sendable, Hashable {
  /// The name, such as `grapevine_packets_total`; the names of counters end in `_total`.
  public let name: String
  /// A sentence that describes the metric.
  public let help: String
  /// Whether the metric is a counter or a gauge.
  public let kind: Kind
  /// The samples, at least one, each with a different set of labels.
  public let samples: [Sample]

  /// The kind of a metric.
  public enum Kind: String, Sendable, Hashable {
    /// Values start at zero when the node starts and never decrease.
    case counter
    /// Values increase and decrease.
    case gauge
  }

  /// One value of a metric.
  public struct Sample: Sendable, Hashable {
    /// The labels that distinguish the sample from the metric's other samples; empty if the metric
    /// needs no labels.
    public let labels: [Label]
    /// The value; a whole number for counters.
    public let value: Double

    package init(labels: [Label], value: Double) {
      self.labels = labels
      self.value = value
    }
  }

  /// A label of a sample, such as `direction="in"`.
  public struct Label: Sendable, Hashable {
    /// The name: letters, digits and underscores.
    public let name: String
    /// The value, which can be any text.
    public let value: String

    package init(_ name: String, _ value: String) {
      self.name = name
      self.value = value
    }
  }

  package init(name: String, help: String, kind: Kind, samples: [Sample]) {
    self.name = name
    self.help = help
    self.kind = kind
    self.samples = samples
  }
}

/// A builder for an ordered list of metric families.
struct FamilyList {
  private(set) var families: [MetricFamily] = []

  mutating func counter(_ name: String, _ help: String, _ value: Int) {
    family(name, .counter, help) { $0.add(value) }
  }

  mutating func gauge(_ name: String, _ help: String, _ value: Int) {
    family(name, .gauge, help) { $0.add(value) }
  }

  /// Appends a metric with the samples that `body` adds; a metric without samples is omitted.
  mutating func family(
    _ name: String,
    _ kind: MetricFamily.Kind,
    _ help: String,
    _ body: (inout Samples) -> Void
  ) {
    var samples = Samples()
    body(&samples)
    guard !samples.list.isEmpty else { return }
    families.append(MetricFamily(name: name, help: help, kind: kind, samples: samples.list))
  }

  struct Samples {
    fileprivate var list: [MetricFamily.Sample] = []

    mutating func add(_ value: some BinaryInteger, _ labels: (LabelName, String)...) {
      append(Double(value), labels)
    }

    mutating func add(_ value: Double, _ labels: (LabelName, String)...) {
      append(value, labels)
    }

    private mutating func append(_ value: Double, _ labels: [(LabelName, String)]) {
      let labels = labels.map { MetricFamily.Label($0.rawValue, $1) }
      list.append(MetricFamily.Sample(labels: labels, value: value))
    }
  }
}
