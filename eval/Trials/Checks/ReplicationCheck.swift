package import GrapevineCore
package import GrapevineSimulation

/// Checks that every live member has the awaited version when a wait for replication succeeds.
///
/// It trusts the waiting engine to report the version it waits for and the members it considers
/// live.
package final class ReplicationCheck: FullCheck, Check {
  package static var name: String { "spread" }
  package static var guarantee: String {
    "when a wait for replication succeeds, every live member holds the version"
  }

  private struct Wait {
    let ticket: ReplicationTicket
    let version: Version
    /// The instance that started the wait.
    let requester: MemberKey
    let startedAt: UInt64
  }

  private struct State {
    var waits: [Wait] = []
    var lastTicket: ReplicationTicket?
    /// When the process last forgot a member, or else when it started.
    var forgotAt: UInt64
  }

  private var states = PerNode<State>()

  package func didStart(_ node: Int) {
    states.reset(node, State(forgotAt: simulation.time))
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    guard engine.replicationWaitCount > 0 else { return }
    for (ticket, version) in engine.pendingReplicationWaits {
      if let last = states[node].lastTicket, ticket <= last { continue }
      states[node].lastTicket = ticket
      states[node].waits.append(
        Wait(ticket: ticket, version: version, requester: engine.ownKey, startedAt: simulation.time)
      )
    }
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(.expired), .member(.replaced): states[node].forgotAt = simulation.time
    case .replicationFinished(let ticket, let missing):
      let index = states[node].waits.firstIndex { $0.ticket == ticket }
      let wait = index.map { states[node].waits.remove(at: $0) }
      guard missing.isEmpty else { return }
      // A wait with no members to ask finishes in the call that starts it, so it isn't in `waits`.
      // Use the current version for such a wait.
      let engine = simulation.nodes[node].engine
      let version = engine.version(of: engine.ownKey) ?? 0
      verify(
        wait
          ?? Wait(
            ticket: ticket,
            version: version,
            requester: engine.ownKey,
            startedAt: simulation.time
          ),
        at: node
      )
    default: break
    }
  }

  private func verify(_ wait: Wait, at node: Int) {
    let requester = simulation.nodes[node].engine
    // Skip a wait that the node started under a previous identity.
    guard requester.ownKey == wait.requester else { return }
    for other in simulation.nodes.indices where other != node && simulation.isMember(other) {
      // Skip a node that has forgotten a member during the wait, because the node may be relearning
      // the state. Also skip a node with a name conflict, because the requester knows only one of
      // the two processes.
      guard states[other].forgotAt < wait.startedAt, !simulation.hasNameConflict(other) else {
        continue
      }
      let engine = simulation.nodes[other].engine
      // Skip a reused identity, because the process that acknowledged the version may be gone.
      guard simulation.faults.instance(of: engine.localID)?.isReused == false else { continue }
      guard requester.status(of: engine.ownKey)?.state == .alive else { continue }
      let version = engine.version(of: wait.requester) ?? 0
      if version < wait.version {
        fail(
          node,
          "reported that all members hold version \(wait.version), but \(engine.localID) is at "
            + "\(version)"
        )
      }
    }
  }
}
