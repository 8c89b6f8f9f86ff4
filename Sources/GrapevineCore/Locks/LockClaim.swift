/// The state of a lock that this node holds or is acquiring, including the pending replies.
struct LockClaim: Sendable {
  /// The state of the request to one member.
  enum Stage: Sendable {
    case unasked
    case asked
    /// The member replied without agreeing, and will be asked again later.
    case refused
  }

  struct PendingReply: Sendable {
    let member: MemberKey
    var stage = Stage.unasked
  }

  /// The claimed epoch, or zero while the claim is suspended by a grace period or a higher claim.
  var epoch: LockEpoch = 0
  var isHeld = false
  var pendingReplies: [PendingReply] = []
  /// The sequence number that precedes this claim's requests; replies to older requests are
  /// ignored.
  var sequence: SequenceNumber = 0
  /// The ``Locks/activeTime(_:)`` at which the node sent its first request.
  var requestedAt = TimeAmount.zero
  /// The epoch that the next attempt must exceed.
  var outbidBy: LockEpoch = 0
  /// The member that replied that it holds the lock.
  var holder: MemberKey?
  /// Whether the user has been notified that only ``holder`` blocks the claim.
  var isQueued = false
  /// The members that requested the lock while this node held it; they are notified of the release.
  private(set) var contenders: [MemberKey] = []
  /// The epochs of higher claims that other members made while the lock was held, and that are
  /// known to have failed.
  private(set) var voidEpochs: [LockEpoch] = []
  /// A higher claim by another member whose outcome is unknown.
  ///
  /// The claim becomes void when that member agrees to this node's lock.
  var unresolvedClaim: LockPromise?

  /// The maximum length of ``contenders`` and of ``voidEpochs``.
  static let listLimit = 16

  func stage(of member: MemberKey) -> Stage? { pendingReplies.first { $0.member == member }?.stage }

  /// Sets the stage of the request to a member; nil stops waiting for that member.
  mutating func setStage(_ stage: Stage?, of member: MemberKey) {
    let index = pendingReplies.firstIndex { $0.member == member }
    switch (index, stage) {
    case (let index?, let stage?): pendingReplies[index].stage = stage
    case (let index?, nil): pendingReplies.remove(at: index)
    case (nil, let stage?): pendingReplies.append(PendingReply(member: member, stage: stage))
    case (nil, nil): break
    }
  }

  /// Moves a member from `stage` to `next`, or returns false if it isn't at `stage`.
  mutating func move(_ member: MemberKey, from stage: Stage, to next: Stage) -> Bool {
    guard let index = pendingReplies.firstIndex(where: { $0.member == member }),
      pendingReplies[index].stage == stage
    else { return false }
    pendingReplies[index].stage = next
    return true
  }

  mutating func addContender(_ member: MemberKey) {
    if contenders.count < Self.listLimit, !contenders.contains(member) { contenders.append(member) }
  }

  /// Records that this node, as the holder, has refused a member's claim.
  ///
  /// If the member has agreed to this node's lock, the refused epoch can never be granted. A member
  /// that hasn't agreed may be unable to hear this node, so its claim remains unresolved.
  mutating func recordRefusal(of epoch: LockEpoch, to member: MemberKey) {
    guard epoch > self.epoch, !voidEpochs.contains(epoch) else { return }
    if stage(of: member) == nil {
      addVoidEpoch(epoch)
    } else if unresolvedClaim == nil || unresolvedClaim?.owner == member {
      unresolvedClaim = LockPromise(epoch: epoch, owner: member)
    }
  }

  /// Records a void epoch; returns false if the epoch was already known or evicted an older epoch.
  @discardableResult
  mutating func addVoidEpoch(_ epoch: LockEpoch) -> Bool {
    guard !voidEpochs.contains(epoch) else { return false }
    voidEpochs.append(epoch)
    guard voidEpochs.count > Self.listLimit else { return true }
    voidEpochs.removeFirst()
    return false
  }
}
