package import GrapevineCommandLine

/// What a scenario found.
package struct Outcome: Sendable {
  /// The scenario's own fields of the JSON object.
  package var figures: [(name: String, value: JSON)] = []
  /// When nodes were reached, where that is what was measured.
  package var reach = ReachTimes()
  /// What people are shown.
  package var lines: [String] = []
  /// What did not converge, in sentences; none if all did.
  package var failures: [String] = []

  package init() {}

  package var json: JSON { .object(figures) }

  /// Adds the members of an object to the figures.
  package mutating func add(_ object: JSON) { figures += object.members }

  /// The object with only these of the figures.
  package func only(_ names: String...) -> JSON {
    .object(figures.filter { names.contains($0.name) })
  }
}
