import GrapevineCore
package import GrapevineSimulation

/// Checks that dead members are reported as down and then forgotten in time.
///
/// Scenarios run it through ``Simulation/requireNoStaleMembers(detection:removal:)``.
package enum StaleMemberCheck: Guarantee {
  package static var name: String { "ghosts" }
  package static var guarantee: String {
    "a dead member is reported as down in time, and forgotten in time"
  }

  /// The time within which every node must detect that a member is dead.
  package static let detectionLimit = FalsePositiveCheck.window
  /// The time, in addition to `memberExpiry`, within which every node must forget a dead member.
  package static let removalLimit = Duration.seconds(65)
}

extension Simulation {
  /// Requires that every live node detects dead members in time, and forgets them in time.
  ///
  /// A member is dead once its process has died, left, given up its name or changed its identity.
  /// Both time limits start at the member's death or at the end of the node's last fault, whichever
  /// is later.
  ///
  /// - Parameters:
  ///   - detection: The time after which no node may list a dead member as live.
  ///   - removal: The time, on top of `memberExpiry`, after which no node may list a dead member.
  /// - Throws: A ``Violation`` of ``StaleMemberCheck`` for the first stale member.
  package func requireNoStaleMembers(
    detection: Duration = StaleMemberCheck.detectionLimit,
    removal: Duration = StaleMemberCheck.removalLimit
  ) throws(Violation) {
    for node in liveNodes where isMember(node) {
      let lastFaultTime = max(
        faults.lastDegraded(at: time) ?? 0,
        faults.lastCutOff(node, at: time) ?? 0,
        faults.lastPause(node) ?? 0
      )
      let maxAge = (removal + nodes[node].configuration.memberExpiry).wholeNanoseconds
      for member in nodes[node].engine.memberSummaries(now: clockReading(of: node)) {
        guard let instance = faults.instance(of: member.id) else {
          throw staleMemberViolation(member, node, "which never existed")
        }
        guard let endTime = instance.endedAt else { continue }
        let age = time - max(endTime, lastFaultTime)
        if member.isLive, age >= detection.wholeNanoseconds {
          throw staleMemberViolation(
            member,
            node,
            "which stopped \((time - endTime) / 1_000_000) ms ago"
          )
        }
        if age >= maxAge {
          throw staleMemberViolation(member, node, "which should have been forgotten")
        }
      }
    }
  }

  private func staleMemberViolation(_ member: Member, _ node: Int, _ reason: String) -> Violation {
    makeViolation(StaleMemberCheck.self, node, "lists \(member), \(reason)")
  }
}
