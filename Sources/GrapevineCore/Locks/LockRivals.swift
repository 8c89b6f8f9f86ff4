/// Which members may hold which locks, so that a claim knows whose silence it must wait out.
///
/// A node asks every member before it takes a lock, and goes on asking those that don't answer. So
/// a member that has never asked this node for a lock doesn't hold it, unless the network is split.
struct LockRivals: Sendable {
  private struct Rival: Sendable {
    /// The locks that the member may hold; nil for any, once there was no room for one more.
    var locks: Set<LockID>? = []
    /// Until when claims wait for it in any case.
    var awaitedUntil = Instant.zero
  }

  private var rivals: [MemberKey: Rival] = [:]
  /// The locks of all members together.
  private(set) var lockCount = 0
  /// The locks that nodes say they hold which are no members yet, and until when that counts.
  private var strangers: (locks: Set<LockID>, until: Instant) = ([], .zero)
  private let limit: Int

  init(limit: Int) {
    self.limit = limit
  }

  /// Notes whether a member may hold a lock, after its request or reply.
  mutating func note(_ member: MemberKey, _ id: LockID, mayHold: Bool) {
    var rival = rivals.removeValue(forKey: member) ?? Rival()
    lockCount -= rival.locks?.count ?? 0
    if mayHold { rival.locks?.insert(id) } else { rival.locks?.remove(id) }
    if lockCount + (rival.locks?.count ?? 0) > limit { rival.locks = nil }
    lockCount += rival.locks?.count ?? 0
    rivals[member] = rival
  }

  /// Lets no claim pass over a member before `time`.
  mutating func wait(for member: MemberKey, until time: Instant) {
    rivals[member, default: Rival()].awaitedUntil = time
  }

  /// Keeps claims off a lock for `time`, in which its holder can become a member.
  mutating func noteStranger(holding id: LockID, for time: UInt64, now: Instant) {
    if now >= strangers.until { strangers.locks = [] }
    if strangers.locks.count < limit { strangers.locks.insert(id) }
    strangers.until = now.advanced(by: time)
  }

  /// From when on no stranger's word is in the way of a claim.
  func freeAt(_ id: LockID) -> Instant { strangers.locks.contains(id) ? strangers.until : .zero }

  mutating func forget(_ member: MemberKey) {
    lockCount -= rivals.removeValue(forKey: member)?.locks?.count ?? 0
  }

  func mayHold(_ member: MemberKey, _ id: LockID) -> Bool {
    rivals[member].map { $0.locks?.contains(id) ?? true } ?? false
  }

  /// Whether a member has had its time to answer.
  func isSilent(_ member: MemberKey, now: Instant) -> Bool {
    now >= rivals[member]?.awaitedUntil ?? .zero
  }

  /// Whether a member is silent and can't hold the lock.
  func isBystander(_ member: MemberKey, of id: LockID, now: Instant) -> Bool {
    isSilent(member, now: now) && !mayHold(member, id)
  }
}
