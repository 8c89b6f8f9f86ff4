package import GrapevineCore

/// The hand-over rules that the releases of a ring's members have in common.
///
/// The first release announces an empty value, and gives up a key as soon as its owner changes. The
/// next one announces lists without the extension. Places in the line came later still.
package struct RingDialect: Sendable, Equatable {
  /// Whether all members understand withdrawals, declined keys and lists of changes.
  let isExtended: Bool
  let hasLine: Bool
  /// Whether the only key goes from a leaving holder to the newest member.
  let prefersNewest: Bool

  init(_ members: [RingMember] = []) {
    isExtended = members.allSatisfy { $0.header?.isExtended == true }
    hasLine = members.allSatisfy { $0.place > 0 }
    prefersNewest = members.allSatisfy { $0.header?.prefersNewest == true }
  }

  /// Whether a member can be ready and decline keys; earlier releases wouldn't stand in for it.
  var permitsDeclining: Bool { isExtended }

  func isWithdrawn(_ member: RingMember) -> Bool {
    isExtended && member.header?.isWithdrawn == true
  }

  static func announcesQueuedKeys(_ member: RingMember) -> Bool { member.header != nil }

  /// Returns whether all members keep their keys until a new owner is ready for them.
  package static func waitsForOwners(in ring: RingSnapshot) -> Bool {
    !ring.members.contains { $0.announcement.value.isEmpty }
  }
}
