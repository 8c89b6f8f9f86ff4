/// Tracks which members may hold each lock, to decide whether a claim can skip a silent member.
///
/// A node asks every member before it acquires a lock, and keeps asking any that don't reply. So a
/// member that has never requested a lock from this node doesn't hold it, unless the network is
/// partitioned.
struct LockRivals: Sendable {
  private struct Rival: Sendable {
    /// The locks that the member may hold, or nil for any lock once the limit has been exceeded.
    var locks: Set<LockID>? = []
    /// The time until which claims wait for the member, even if it can't hold the lock.
    var awaitedUntil = Instant.zero
  }

  private var rivals: [MemberKey: Rival] = [:]
  /// The total number of locks recorded across all members.
  private(set) var lockCount = 0
  /// The locks that unknown senders say they hold, and when those reports expire.
  private var strangers: (locks: Set<LockID>, until: Instant) = ([], .zero)
  private let limit: Int

  init(limit: Int) {
    self.limit = limit
  }

  /// Records whether a member may hold a lock, based on its latest request or reply.
  mutating func note(_ member: MemberKey, _ id: LockID, mayHold: Bool) {
    var rival = rivals.removeValue(forKey: member) ?? Rival()
    lockCount -= rival.locks?.count ?? 0
    if mayHold { rival.locks?.insert(id) } else { rival.locks?.remove(id) }
    if lockCount + (rival.locks?.count ?? 0) > limit { rival.locks = nil }
    lockCount += rival.locks?.count ?? 0
    rivals[member] = rival
  }

  /// Makes all claims wait for a member until at least `time`.
  mutating func wait(for member: MemberKey, until time: Instant) {
    rivals[member, default: Rival()].awaitedUntil = time
  }

  /// Blocks claims on a lock for `time`, so that its unknown holder can become a member.
  mutating func noteStranger(holding id: LockID, for time: UInt64, now: Instant) {
    if now >= strangers.until { strangers.locks = [] }
    if strangers.locks.count < limit { strangers.locks.insert(id) }
    strangers.until = now.advanced(by: time)
  }

  /// Returns the time until which an unknown sender's report blocks claims on a lock.
  func freeAt(_ id: LockID) -> Instant { strangers.locks.contains(id) ? strangers.until : .zero }

  mutating func forget(_ member: MemberKey) {
    lockCount -= rivals.removeValue(forKey: member)?.locks?.count ?? 0
  }

  func mayHold(_ member: MemberKey, _ id: LockID) -> Bool {
    rivals[member].map { $0.locks?.contains(id) ?? true } ?? false
  }

  /// Returns whether the time to wait for a member's reply has expired.
  func isSilent(_ member: MemberKey, now: Instant) -> Bool {
    now >= rivals[member]?.awaitedUntil ?? .zero
  }

  /// Returns whether a member has timed out and can't be holding the lock.
  func isBystander(_ member: MemberKey, of id: LockID, now: Instant) -> Bool {
    isSilent(member, now: now) && !mayHold(member, id)
  }
}
