package import GrapevineCommandLine

/// The results of a scenario: JSON fields, printed lines and failures.
package struct Outcome: Sendable {
  /// The scenario-specific fields of the JSON output.
  package var figures: [(name: String, value: JSON)] = []
  /// The time until each node was reached, if the scenario measures it.
  package var reachTimes = ReachTimes()
  /// The human-readable report.
  package var lines: [String] = []
  /// One message per failure, or none if the scenario passed.
  package var failures: [String] = []

  package init() {}

  package var json: JSON { .object(figures) }

  /// Appends the fields of `object` to ``figures``.
  package mutating func add(_ object: JSON) { figures += object.members }

  /// Returns an object with only the named fields.
  package func only(_ names: String...) -> JSON {
    .object(figures.filter { names.contains($0.name) })
  }
}
