import GrapevineCore
package import GrapevineSimulation

/// Checks that after the faults, every node lists exactly the live nodes.
///
/// Scenarios and the swarm run it through ``Simulation/requireExactMembership(among:)``. The check
/// trusts each engine's fingerprint. If some nodes lack the capacity for all state, it also trusts
/// their `stateRefused` counters.
package enum MembershipCheck: Guarantee {
  package static var name: String { "accord" }
  package static var guarantee: String {
    "after the faults every live node lists all live nodes as live, and after a while no others"
  }
}

extension Simulation {
  /// Requires that the nodes list each other as live, and list no other members.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireExactMembership(among group: [Int]) throws(Violation) {
    try requireAllLive(among: group)
    let ids = Set(group.map { nodes[$0].engine.localID })
    for node in group {
      let members = nodes[node].engine.memberSummaries(now: clockReading(of: node))
      if let other = members.first(where: { !ids.contains($0.id) }) {
        throw membershipViolation(
          node,
          "lists \(other), which is not one of the \(ids.count) live nodes"
        )
      }
    }
  }

  /// Requires that the nodes list each other as live, ignoring any other members.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireAllLive(among group: [Int]) throws(Violation) {
    let ids = group.map { nodes[$0].engine.localID }
    for node in group {
      let members = nodes[node].engine.memberSummaries(now: clockReading(of: node))
      let live = Set(members.filter(\.isLive).map(\.id))
      guard let id = ids.first(where: { !live.contains($0) }) else { continue }
      let detail = members.first { $0.id == id }.map { "lists \($0)" } ?? "does not list \(id)"
      throw membershipViolation(node, "\(detail), which is live")
    }
  }

  /// Requires that each node has the latest version of every other node's state.
  ///
  /// A node that has refused any state is exempt.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireFullReplication(among group: [Int]) throws(Violation) {
    for node in group where nodes[node].engine.node.outbox.metrics.stateRefused == 0 {
      for owner in group where owner != node {
        let key = nodes[owner].engine.ownKey
        let replicaVersion = nodes[node].engine.version(of: key) ?? 0
        let version = nodes[owner].engine.ownVersion
        guard replicaVersion < version else { continue }
        let id = nodes[owner].engine.localID
        throw membershipViolation(
          node,
          "refused no state, but holds version \(replicaVersion) of \(id) instead of \(version)"
        )
      }
    }
  }

  /// Requires that the nodes have converged.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` that describes how two of them differ.
  package func requireSameState(among group: [Int]) throws(Violation) {
    guard !isConverged(among: group) else { return }
    throw membershipViolation(divergentPair.0, describeDivergence())
  }

  private func membershipViolation(_ node: Int, _ detail: String) -> Violation {
    makeViolation(MembershipCheck.self, node, detail)
  }
}
