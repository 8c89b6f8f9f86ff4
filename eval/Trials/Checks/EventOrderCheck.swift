package import GrapevineCore
import GrapevineSimulation

/// Checks that each member's lifecycle events arrive in a valid order.
///
/// The engine reports the incarnations at which a member goes down and comes back. The check trusts
/// the incarnation at which the member went down. When the member comes back, the check verifies
/// that the member really reached a higher incarnation.
package final class EventOrderCheck: FullCheck, Check {
  package static var name: String { "event order" }
  package static var guarantee: String {
    "a member joins, goes down and up in turn, leaves or stays down, and then expires or is "
      + "replaced by a later instance; while its tombstone is kept, one that was down returns only "
      + "with a higher incarnation, and one that left or was replaced never returns"
  }

  private var tombstones = PerNode<TombstoneModel>()

  package func didStart(_ node: Int) {
    tombstones.reset(node, TombstoneModel())
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .member(let event) = event else {
      // The node's previous identity gets a member tombstone too.
      if case .generationRaised = event { tombstones[node].count += 1 }
      return
    }
    switch event {
    case .joined(let id): handleJoin(id, at: node)
    case .replaced(let old, by: let new): handleReplacement(old, by: new, at: node)
    case .down(let id):
      expect([.live], of: id, before: event, at: node)
      recordDown(id, at: node)
    case .up(let id):
      // If two processes share an identity, one may leave while the other keeps running.
      let history = ledger.history
      let isShared = history.identityIndex(of: id).map { history.identities[$0].isAmbiguous }
      let phases: [MemberView.Phase] = isShared == true ? [.down, .left] : [.down]
      expect(phases, of: id, before: event, at: node)
    case .leaving(let id): expect([.live], of: id, before: event, at: node)
    case .left(let id): expect([.live, .down], of: id, before: event, at: node)
    case .expired(let id):
      expect([.down, .left], of: id, before: event, at: node)
      addTombstone(id, at: node)
    case .keySet(let id, _), .keyDeleted(let id, _, _):
      expect([.live, .down, .left], of: id, before: event, at: node)
    case .nameConflict: break
    }
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members where !member.isSelf {
      guard let identity = identity(of: member.id, at: node) else { continue }
      let reported = ledger.view(identity, at: node).phase
      let listed: MemberView.Phase = member.hasLeft ? .left : member.isDown ? .down : .live
      if reported != listed {
        fail(node, "lists \(member.id) as \(listed), but its events say \(reported)")
      }
    }
  }

  private func handleJoin(_ id: MemberID, at node: Int) {
    guard let index = identity(of: id, at: node) else { return }
    let identity = ledger.history.identities[index]
    let view = ledger.view(index, at: node)
    if let generation = ledger.views[node].generation(identity.nameIndex),
      id.generation < generation
    {
      fail(node, "\(id) joined after generation \(generation) of the same name")
    } else if view.phase.isListed {
      fail(node, "\(id) joined, but it was listed as \(view.phase)")
    } else if !identity.isAmbiguous,
      tombstones[node].contains(
        index,
        simulation.nodes[node].configuration,
        now: simulation.clockReading(of: node)
      )
    {
      if view.phase == .replaced || view.hasLeft {
        fail(node, "\(id) joined again, but it had left or been replaced")
      } else if let downIncarnation = tombstones[node].incarnation(of: index) {
        verifyReturn(of: identity, from: downIncarnation, at: node)
      }
    }
  }

  /// Requires that a rejoining member's incarnation is higher than `downIncarnation`.
  ///
  /// This applies both to the incarnation that the node stores and to the member's own.
  private func verifyReturn(
    of identity: History.Identity,
    from downIncarnation: UInt64,
    at node: Int
  ) {
    let reached = ledger.statusLog.incarnation(of: identity.key)
    let stored = simulation.nodes[node].read { $0.status(of: identity.key)?.incarnation } ?? reached
    guard min(stored, reached) <= downIncarnation else { return }
    fail(
      node,
      "\(identity.id) joined again in incarnation \(stored), "
        + "and itself reached \(reached), but it was declared down in \(downIncarnation)"
    )
  }

  /// Records the incarnation at which a node reports a member as down, from the member table.
  private func recordDown(_ id: MemberID, at node: Int) {
    guard let index = ledger.history.identityIndex(of: id) else { return }
    let status = simulation.nodes[node].read { $0.status(of: MemberKey(id)) }
    tombstones[node].recordDown(index, status?.incarnation)
  }

  private func handleReplacement(_ old: MemberID, by new: MemberID, at node: Int) {
    guard let earlier = identity(of: old, at: node),
      let later = identity(of: new, at: node)
    else { return }
    let nameIndex = ledger.history.identities[later].nameIndex
    if ledger.views[node].listedIdentity(nameIndex) != earlier
      || new.generation <= old.generation
    {
      fail(node, "\(new) replaced \(old), which was not listed or is not older")
    }
    addTombstone(old, at: node)
  }

  private func addTombstone(_ id: MemberID, at node: Int) {
    guard let index = ledger.history.identityIndex(of: id) else { return }
    tombstones[node].add(index, now: simulation.clockReading(of: node))
  }

  private func expect(
    _ phases: [MemberView.Phase],
    of id: MemberID,
    before event: Event,
    at node: Int
  ) {
    guard let identity = identity(of: id, at: node) else { return }
    let phase = ledger.view(identity, at: node).phase
    if !phases.contains(phase) { fail(node, "reported “\(event)”, but the member was \(phase)") }
  }

  private func identity(of id: MemberID, at node: Int) -> Int? {
    let identity = ledger.history.identityIndex(of: id)
    if identity == nil { fail(node, "reported \(id), which never existed") }
    return identity
  }
}

/// A model of one process's member tombstones.
private struct TombstoneModel {
  /// The number of tombstones created so far.
  var count = 0
  private var entries: [Int: (count: Int, time: Instant)] = [:]
  /// For each member, the incarnation at which it was last declared down.
  private var incarnations: [Int: UInt64] = [:]

  mutating func recordDown(_ identity: Int, _ incarnation: UInt64?) {
    incarnations[identity] = incarnation
  }

  /// Returns the incarnation at which a member was last declared down, or nil if it never was.
  func incarnation(of identity: Int) -> UInt64? { incarnations[identity] }

  mutating func add(_ identity: Int, now: Instant) {
    count += 1
    entries[identity] = (count, now)
  }

  /// Returns whether the tombstone must still exist, because it was neither evicted nor expired.
  func contains(_ identity: Int, _ configuration: GossipConfiguration, now: Instant) -> Bool {
    guard let entry = entries[identity] else { return false }
    return count - entry.count < configuration.memberTombstoneLimit
      && now.since(entry.time) < TimeAmount(configuration.memberTombstoneLifetime)
  }
}
