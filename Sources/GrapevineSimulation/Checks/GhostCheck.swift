import GrapevineCore

/// Checks that dead members are reported as down and then forgotten in time.
///
/// Scenarios run it through ``Simulation/requireNoStaleMembers(detection:removal:)``.
package final class GhostCheck: Check {
  package override class var name: String { "ghosts" }
  package override class var reason: String {
    "a dead member is reported as down in time, and forgotten in time"
  }
  package override class var isForMeasuring: Bool { true }

  /// The time within which every node must detect that a member is dead.
  package static let detection = VerdictCheck.window
  /// The time, in addition to `memberExpiry`, within which every node must forget a dead member.
  package static let oblivion = Duration.seconds(65)
}

extension Simulation {
  /// Requires that no live node lists a dead member as live, or lists it at all, for too long.
  ///
  /// A member is dead once its process has died, left, given up its name or changed its identity.
  /// The time counts from then or from the end of the last fault that affected the listing node,
  /// whichever is later.
  ///
  /// - Parameters:
  ///   - detection: The time after which no node may list a dead member as live.
  ///   - removal: The time, in addition to a node's `memberExpiry`, after which it may not list it.
  /// - Throws: A ``Violation`` of ``StaleMemberCheck`` for the first stale member.
  package func requireNoGhosts(
    detection: Duration = GhostCheck.detection,
    oblivion: Duration = GhostCheck.oblivion
  ) throws(Violation) {
    for node in liveNodes where isMember(node) {
      let quiet = max(
        faults.lastWild(at: time) ?? 0,
        faults.lastCutOff(node, at: time) ?? 0,
        faults.lastPause(node) ?? 0
      )
      let patience = (oblivion + nodes[node].configuration.memberExpiry).wholeNanoseconds
      for member in nodes[node].engine.memberSummaries(now: clockReading(of: node)) {
        guard let life = faults.life(of: member.id) else {
          throw ghost(member, node, "which never existed")
        }
        guard let ended = life.ended else { continue }
        let age = time - max(ended, quiet)
        if member.isLive, age >= detection.wholeNanoseconds {
          throw ghost(member, node, "which stopped \((time - ended) / 1_000_000) ms ago")
        }
        if age >= patience { throw ghost(member, node, "which should have been forgotten") }
      }
    }
  }

  private func ghost(_ member: Member, _ node: Int, _ reason: String) -> Violation {
    broken(GhostCheck.self, node, "lists \(member), \(reason)")
  }
}
