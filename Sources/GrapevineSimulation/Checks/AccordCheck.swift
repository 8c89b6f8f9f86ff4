import GrapevineCore

/// Checks that after the faults, every node lists exactly the live nodes.
///
/// Scenarios and the swarm run it through ``Simulation/requireExactMembership(among:)``. It trusts
/// an engine's fingerprint and, if nodes lack the capacity for all state, its count of refused
/// state.
package final class AccordCheck: Check {
  package override class var name: String { "accord" }
  package override class var reason: String {
    "after the faults every live node lists all live nodes as live, and after a while no others"
  }
  package override class var isForMeasuring: Bool { true }
}

extension Simulation {
  /// Requires that the nodes list each other as live, and list no other members.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireAccord(among group: [Int]) throws(Violation) {
    try requireAllHeldLive(among: group)
    let ids = Set(group.map { nodes[$0].engine.localID })
    for node in group {
      let members = nodes[node].engine.memberSummaries(now: clockReading(of: node))
      if let other = members.first(where: { !ids.contains($0.id) }) {
        throw discord(node, "lists \(other), which is not one of the \(ids.count) live nodes")
      }
    }
  }

  /// Requires that the nodes list each other as live, ignoring any other members.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireAllHeldLive(among group: [Int]) throws(Violation) {
    let ids = group.map { nodes[$0].engine.localID }
    for node in group {
      let members = nodes[node].engine.memberSummaries(now: clockReading(of: node))
      let live = Set(members.filter(\.isLive).map(\.id))
      guard let id = ids.first(where: { !live.contains($0) }) else { continue }
      let shown = members.first { $0.id == id }.map { "lists \($0)" } ?? "does not list \(id)"
      throw discord(node, "\(shown), which is live")
    }
  }

  /// Requires that each node that has refused no state has the latest version of every other node.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` for the first node that doesn't.
  package func requireKnowledge(among group: [Int]) throws(Violation) {
    for node in group where nodes[node].engine.node.outbox.metrics.stateRefused == 0 {
      for owner in group where owner != node {
        let key = nodes[owner].engine.ownKey
        let held = nodes[node].engine.version(of: key) ?? 0
        let version = nodes[owner].engine.ownVersion
        guard held < version else { continue }
        let id = nodes[owner].engine.localID
        throw discord(
          node,
          "refused no state, but holds version \(held) of \(id) instead of \(version)"
        )
      }
    }
  }

  /// Requires that the nodes have converged.
  ///
  /// - Throws: A ``Violation`` of ``MembershipCheck`` that describes how two of them differ.
  package func requireSameness(among group: [Int]) throws(Violation) {
    guard !isConverged(among: group) else { return }
    throw discord(dissent.0, describeDissent())
  }

  private func discord(_ node: Int, _ detail: String) -> Violation {
    broken(AccordCheck.self, node, detail)
  }
}
