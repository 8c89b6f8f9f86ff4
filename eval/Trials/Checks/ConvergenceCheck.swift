package import GrapevineCore
package import GrapevineSimulation

/// Checks that all live nodes converge to the same state once the faults end.
///
/// If some nodes lack the capacity for all state, the check trusts their `stateRefused` counters.
package final class ConvergenceCheck: Check {
  package static var name: String { "convergence" }
  package static var guarantee: String {
    "once the faults end, all live nodes converge to the same state"
  }

  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  /// Compares versions and keys directly, rather than trusting the engines' equal fingerprints.
  package func didConverge(_ group: [Int]) {
    let ledger = simulation.recorder as? Ledger
    for owner in group {
      let id = simulation.nodes[owner].engine.localID
      let key = MemberKey(id)
      let version = simulation.nodes[owner].engine.ownVersion
      for node in group {
        if simulation.nodes[node].read({ $0.version(of: key) }) != version {
          fail(node, "has the same fingerprint as the others, but another version of \(id)")
        }
        if let ledger, node != owner { compare(node, with: owner, id, ledger) }
      }
    }
  }

  /// Compares the keys that a node reported for a live owner with the keys that the owner wrote.
  private func compare(_ node: Int, with owner: Int, _ id: MemberID, _ ledger: Ledger) {
    guard let identity = ledger.history.unambiguousIndex(id) else { return }
    let instance = ledger.instance(at: owner)
    let view = ledger.view(identity, at: node)
    for (index, key) in instance.keyRecords.enumerated() where key.isLive != view.isLive(index) {
      let state = key.isLive ? "lacks" : "still holds"
      fail(node, "has the same fingerprint as the others, but \(state) “\(key.name)” of \(id)")
    }
  }
}

extension Simulation {
  /// Runs until the nodes in `group`, or all live nodes, have converged, then inspects them fully.
  ///
  /// - Throws: A ``Violation`` that describes the difference if they don't converge in time.
  @discardableResult
  package func requireConvergence(
    within duration: Duration,
    among group: [Int]? = nil
  ) throws(Violation) -> Instant {
    guard let time = try runUntilConverged(deadline: now + duration, among: group) else {
      throw makeViolation(ConvergenceCheck.self, divergentPair.0, describeDivergence())
    }
    try verify(among: group)
    return time
  }
}
