import GrapevineHashing

/// A ring of members that share locks, by the XXH64 of its prefix.
///
/// A member says so by a reserved entry, whose value is a ``RingAnnouncement``.
package struct LockScope: Hashable, Sendable {
  /// The most scopes that a member has open.
  package static let limit = 8

  let key: String

  package init(prefix: String) {
    let digits = String(XXH64.hash(prefix.utf8), radix: 16)
    let zeros = String(repeating: "0", count: 16 - digits.count)
    key = ReservedKeys.lockScope + zeros + digits
  }
}

extension Engine {
  /// Becomes a member of a scope.
  ///
  /// - Throws: ``StateError`` if this node is one, or has as many scopes as it can have open, or as
  ///   ``update(_:now:)`` does.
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
  }

  /// Changes what this node announces in a scope; nothing happens if it has left.
  package mutating func announce(_ value: [UInt8], in scope: LockScope, now: Instant) {
    _ = try? setReserved(scope.key, value, now: now)
  }

  /// Is no member of a scope any more; nothing happens if it was none, or has left.
  package mutating func close(_ scope: LockScope, now: Instant) {
    tick(now)
    guard node.phase == .active else { return }
    let before = node.members.state(node.slot).version
    state.delete(scope.key, &node)
    pushOwnState(since: before)
  }

  /// The live members of a scope, sorted by name, each with its entry for that scope.
  ///
  /// - Complexity: O(number of members).
  package func members(of scope: LockScope, now: Instant) -> [(Member, StoredEntry)] {
    memberSummaries(now: now).compactMap { member in
      guard member.isLive, let slot = node.members.slot(of: MemberKey(member.id)),
        let entry = node.members.state(slot).find(scope.key), !entry.isDeleted
      else { return nil }
      return (member, entry)
    }
  }
}
