import GrapevineHashing

/// Identifies a lock ring by the XXH64 of its prefix, and names its reserved keys in the state.
///
/// Each member of the ring has a reserved entry with its ``RingAnnouncement``. An optional second
/// entry lists the changes since that announcement.
package struct LockScope: Hashable, Sendable {
  package let id: RingID
  let key: String
  let changesKey: String

  package init(prefix: String) {
    let digits = String(XXH64.hash(prefix.utf8), radix: 16)
    self.init(digits: String(repeating: "0", count: 16 - digits.count) + digits)
  }

  /// Creates the scope that an announcement key belongs to, or returns nil for any other key.
  init?(key: String) {
    guard key.hasPrefix(ReservedKeys.lockScope), key.utf8.count == ReservedKeys.sizeLimit else {
      return nil
    }
    self.init(digits: String(key.dropFirst(ReservedKeys.lockScope.count)))
  }

  private init(digits: String) {
    id = RingID(digits, radix: 16) ?? 0
    key = ReservedKeys.lockScope + digits
    changesKey = ReservedKeys.lockChanges + digits
  }

  /// The hash of the prefix, in hexadecimal digits.
  package var digits: String { String(key.dropFirst(ReservedKeys.lockScope.count)) }
}

/// The value of one of a member's two entries for a ring.
package enum RingValue: Hashable, Sendable {
  case announcement([UInt8])
  /// All changes since the last announcement.
  case changes([UInt8])
}

/// A node's view of a ring's members and announcements at one moment.
package struct RingSnapshot: Sendable {
  package struct Entries: Sendable {
    package let member: Member
    package let announcement: StoredEntry
    /// The changes entry, or nil unless it is newer than the announcement.
    package let changes: StoredEntry?
  }

  /// The live members of the ring, sorted by name.
  package let members: [Entries]
  /// Whether this node may announce only its changes instead of its full list.
  ///
  /// The node must have capacity for another entry.
  package let acceptsChanges: Bool
  /// The number of live members of the cluster.
  package let clusterSize: Int
  /// The time from which this node may take locks.
  package let locksAllowedAt: Instant
  /// Whether this node has failed to renew its lease; only a leaving node is told of a change.
  package var isLeaseAtRisk: Bool = false
}
