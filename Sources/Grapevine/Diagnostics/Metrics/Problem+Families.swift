import GrapevineCore

extension [Problem] {
  static var metricName: String { "grapevine_problems" }

  /// Returns the metric, with a zero for each of the `commands` that has no problem.
  func families(commands: [ProblemList.Key] = []) -> [MetricFamily] {
    let values: [([String], Double)] =
      map { ([$0.kind.rawValue, $0.subject], 1) }
      + commands.map { ([$0.kind.rawValue, $0.subject], 0) }
    let counts = Dictionary(values, uniquingKeysWith: +)
    let samples = counts.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
      MetricFamily.Sample(labels: [.init("kind", $0[0]), .init("name", $0[1])], value: $1)
    }
    let help = "Current problems of this node."
    let family = MetricFamily(name: Self.metricName, help: help, kind: .gauge, samples: samples)
    return samples.isEmpty ? [] : [family]
  }
}
