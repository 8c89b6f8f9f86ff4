/// Tracks which members may hold each lock, to decide whether a claim can skip a silent member.
///
/// A node asks every member before it acquires a lock, and keeps asking the members that don't
/// reply. So a member can't hold a lock that it never requested from this node, unless the network
/// is partitioned.
struct PossibleHolders: Sendable {
  private struct Entry: Sendable {
    /// The locks that the member may hold, or nil if the limit was exceeded and it may hold any
    /// lock.
    var locks: Set<LockID>? = []
    /// The time until which claims wait for the member, even if it can't hold the lock.
    var awaitedUntil = Instant.zero
  }

  private var entries: [MemberKey: Entry] = [:]
  /// The total number of locks recorded across all members.
  private(set) var lockCount = 0
  /// The locks that unknown senders say they hold, and when those reports expire.
  private var unknownHolders: (locks: Set<LockID>, until: Instant) = ([], .zero)
  private let limit: Int

  init(limit: Int) {
    self.limit = limit
  }

  /// Records whether a member may hold a lock, based on its latest request or reply.
  mutating func record(_ member: MemberKey, _ id: LockID, mayHold: Bool) {
    var entry = entries.removeValue(forKey: member) ?? Entry()
    lockCount -= entry.locks?.count ?? 0
    if mayHold { entry.locks?.insert(id) } else { entry.locks?.remove(id) }
    if lockCount + (entry.locks?.count ?? 0) > limit { entry.locks = nil }
    lockCount += entry.locks?.count ?? 0
    entries[member] = entry
  }

  /// Makes all claims wait for a member until `time`, replacing any previous deadline.
  mutating func wait(for member: MemberKey, until time: Instant) {
    entries[member, default: Entry()].awaitedUntil = time
  }

  /// Blocks claims on a lock for `time`, so that its unknown holder can become a member.
  mutating func recordUnknownHolder(of id: LockID, for time: TimeAmount, now: Instant) {
    if now >= unknownHolders.until { unknownHolders.locks = [] }
    if unknownHolders.locks.count < limit { unknownHolders.locks.insert(id) }
    unknownHolders.until = now.advanced(by: time)
  }

  /// Returns the time until which an unknown sender's report blocks claims on a lock.
  func blockedUntil(_ id: LockID) -> Instant {
    unknownHolders.locks.contains(id) ? unknownHolders.until : .zero
  }

  mutating func forget(_ member: MemberKey) {
    lockCount -= entries.removeValue(forKey: member)?.locks?.count ?? 0
    entries.releaseSpareCapacity()
  }

  func mayHold(_ member: MemberKey, _ id: LockID) -> Bool {
    entries[member].map { $0.locks?.contains(id) ?? true } ?? false
  }

  func mayHoldAny(_ member: MemberKey) -> Bool {
    entries[member].map { $0.locks?.isEmpty != true } ?? false
  }

  /// Returns whether the time to wait for a member's reply has expired.
  func hasTimedOut(_ member: MemberKey, now: Instant) -> Bool {
    now >= entries[member]?.awaitedUntil ?? .zero
  }
}
