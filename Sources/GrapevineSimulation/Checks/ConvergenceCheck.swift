import GrapevineCore

/// Checks that all live nodes converge to the same state once the faults end.
///
/// If some nodes lack the capacity for all state, the check trusts their `stateRefused` counters.
package final class ConvergenceCheck: Check {
  package override class var name: String { "convergence" }
  package override class var guarantee: String {
    "once the faults end, all live nodes converge to the same state"
  }
  package override class var isAlwaysEnabled: Bool { true }

  /// Compares versions and keys directly, rather than trusting the engines' equal fingerprints.
  override func didConverge(_ group: [Int]) {
    for owner in group {
      let id = simulation.nodes[owner].engine.localID
      let key = MemberKey(id)
      let version = simulation.nodes[owner].engine.ownVersion
      for node in group {
        if simulation.nodes[node].read({ $0.version(of: key) }) != version {
          fail(node, "has the same fingerprint as the others, but another version of \(id)")
        }
        if simulation.checking == .everything, node != owner { compare(node, with: owner, id) }
      }
    }
  }

  /// Compares the keys that a node reported for a live owner with the keys that the owner wrote.
  private func compare(_ node: Int, with owner: Int, _ id: MemberID) {
    guard let identity = simulation.ledger.history.unambiguousIndex(id) else { return }
    let instance = simulation.ledger.instance(at: owner)
    let view = simulation.ledger.view(identity, at: node)
    for (index, key) in instance.keyRecords.enumerated() where key.isLive != view.isLive(index) {
      let state = key.isLive ? "lacks" : "still holds"
      fail(node, "has the same fingerprint as the others, but \(state) “\(key.name)” of \(id)")
    }
  }
}
