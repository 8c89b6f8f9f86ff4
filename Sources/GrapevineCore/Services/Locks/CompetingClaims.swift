/// A holder's record of other members' claims to its lock.
///
/// A claim with a higher epoch is *void* once the holder knows that it has failed.
struct CompetingClaims: Sendable {
  /// The members that have requested the lock; they are notified of its release.
  private(set) var members: [MemberKey] = []
  private var voidEpochs: [LockEpoch] = []
  /// A higher claim whose outcome is unknown; it becomes void when its owner confirms the lock.
  var unresolved: LockPromise?

  /// The maximum number of members, and of void epochs.
  static let limit: Int = 16

  func isVoid(_ claim: LockPromise) -> Bool { voidEpochs.contains(claim.epoch) }

  mutating func add(_ member: MemberKey) {
    if members.count < Self.limit, !members.contains(member) { members.append(member) }
  }

  /// Records that the holder has refused a higher claim.
  ///
  /// If the member has agreed to the holder's lock, the refused epoch can never be granted. Any
  /// other member may be unable to hear the holder, so its claim remains unresolved.
  mutating func recordRefusal(of epoch: LockEpoch, to member: MemberKey, hasAgreed: Bool) {
    let claim = LockPromise(epoch: epoch, owner: member)
    guard !isVoid(claim) else { return }
    if hasAgreed {
      _ = markVoid(claim)
    } else if unresolved == nil || unresolved?.owner == member {
      unresolved = claim
    }
  }

  /// Records a failed claim; returns false if that was known, or if it evicts an older claim.
  mutating func markVoid(_ claim: LockPromise) -> Bool {
    if unresolved == claim { unresolved = nil }
    guard !isVoid(claim) else { return false }
    voidEpochs.append(claim.epoch)
    guard voidEpochs.count > Self.limit else { return true }
    voidEpochs.removeFirst()
    return false
  }
}
