import GrapevineHashing

/// Identifies a lock ring by the XXH64 of its prefix, and names its reserved keys in the state.
///
/// Each member of the ring has a reserved entry with its ``RingAnnouncement``. An optional second
/// entry lists the changes since that announcement.
package struct LockScope: Hashable, Sendable {
  /// The maximum number of scopes that a member can have open.
  package static let limit = 8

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
  /// All members must support change lists, and the node must have capacity for another entry.
  package let acceptsChanges: Bool
  /// The number of live members of the cluster.
  package let clusterSize: Int
  /// When this node's grace period ends.
  package let locksAllowedAt: Instant
}

extension Engine {
  /// Joins a scope, and publishes this node's first announcement.
  ///
  /// - Throws: A ``StateError``:
  ///   - `reservedKey` if this node has already joined the scope.
  ///   - `tooManyEntries` if this node has reached the scope limit.
  ///   - The error that ``update(_:now:)`` would throw, if the announcement can't be stored.
  package mutating func open(
    _ scope: LockScope,
    announcing value: [UInt8],
    now: Instant
  ) throws(StateError) {
    let state = node.members.state(node.slot)
    guard state.find(scope.key)?.isDeleted != false else {
      throw .reservedKey(key: scope.key)
    }
    var count = 0
    state.forEach { entry in
      if !entry.isDeleted, entry.key.hasPrefix(ReservedKeys.lockScope) { count += 1 }
      return true
    }
    guard count < LockScope.limit else { throw .tooManyEntries(limit: LockScope.limit) }
    _ = try setReserved(scope.key, value, now: now)
    locks.enterRing(&node)
  }

  /// Updates this node's announcement in a scope.
  ///
  /// Does nothing if the node has left, or has no capacity for a changes entry.
  package mutating func announce(_ value: RingValue, in scope: LockScope, now: Instant) {
    switch value {
    case .announcement(let bytes):
      tick(now)
      let previousVersion = ownVersion
      guard (try? state.set(reserved: scope.key, bytes, &node)) != nil else { return }
      // Delete the changes entry explicitly. An unchanged announcement keeps its version, so it
      // wouldn't supersede that entry.
      state.delete(scope.changesKey, &node)
      pushOwnState(since: previousVersion, isUrgent: true)
    case .changes(let bytes):
      if canStoreChanges(in: scope) { _ = try? setReserved(scope.changesKey, bytes, now: now) }
    }
  }

  /// Leaves a scope; does nothing if the node isn't a member of it or has left the cluster.
  package mutating func close(_ scope: LockScope, now: Instant) {
    tick(now)
    guard node.phase == .active else { return }
    let previousVersion = node.members.state(node.slot).version
    state.delete(scope.key, &node)
    state.delete(scope.changesKey, &node)
    pushOwnState(since: previousVersion, isUrgent: true)
  }

  /// Returns the members of a scope and their entries.
  ///
  /// - Complexity: O(number of members).
  package func snapshot(of scope: LockScope, now: Instant) -> RingSnapshot {
    var members: [RingSnapshot.Entries] = []
    for slot in 0..<node.members.count where node.members.isLive(slot) {
      let (record, previews) = (node.members[slot], antiEntropy.previews)
      guard let entry = previews.find(scope.key, of: record), !entry.isDeleted else { continue }
      let changes = previews.find(scope.changesKey, of: record)
      members.append(
        RingSnapshot.Entries(
          member: makeMember(slot, now: now, withEntries: false, previews: previews),
          announcement: entry,
          changes: changes.flatMap { !$0.isDeleted && $0.version > entry.version ? $0 : nil }
        )
      )
    }
    return RingSnapshot(
      members: members.sorted { $0.member.id < $1.member.id },
      acceptsChanges: canStoreChanges(in: scope) && locks.membersAcceptChanges(node),
      clusterSize: node.members.liveCount,
      locksAllowedAt: locks.graceEndsAt
    )
  }

  /// Returns whether the changes entry exists already or fits within the entry limit.
  ///
  /// Replicas allow only ``ReservedKeys/count`` entries beyond the limit, and that allowance
  /// doesn't cover the changes entry.
  private func canStoreChanges(in scope: LockScope) -> Bool {
    let state = node.members.state(node.slot)
    return state.liveCount < node.configuration.entryLimit
      || state.find(scope.changesKey)?.isDeleted == false
  }
}
