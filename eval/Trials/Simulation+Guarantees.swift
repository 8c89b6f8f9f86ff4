import GrapevineSimulation

// A trial lists its guarantees in an enum, whose raw values are their sentences.
extension Simulation {
  /// Records the first violation, which the run then throws.
  func fail(_ guarantee: some RawRepresentable<String>, _ node: Int, _ detail: String) {
    if violation == nil { violation = makeViolation(guarantee, node, detail) }
  }

  func makeViolation(_ guarantee: some RawRepresentable<String>, _ node: Int, _ detail: String)
    -> Violation
  {
    Violation(
      check: "\(guarantee)",
      reason: guarantee.rawValue,
      seed: seed,
      time: now,
      node: node,
      detail: detail
    )
  }
}
