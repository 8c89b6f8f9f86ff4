/// A lock that a node holds or wants, and the members that have yet to agree.
struct LockClaim: Sendable {
  /// How far the question to one member is.
  enum Stage: Sendable {
    case unasked
    case asked
    /// The member has answered without agreeing, and is asked again later.
    case refused
  }

  struct Wait: Sendable {
    let member: MemberKey
    var stage = Stage.unasked
  }

  /// Zero while the claim rests: in a grace period, or after it was outbid.
  var epoch: LockEpoch = 0
  var isHeld = false
  var waiting: [Wait] = []
  /// Only answers to later questions count.
  var sequence: SequenceNumber = 0
  /// The ``Locks/askingTime(_:)`` at which the node began to ask.
  var askingSince: UInt64 = 0
  /// The next attempt needs a higher epoch than this.
  var outbidBy: LockEpoch = 0
  /// The member that has answered that it holds the lock.
  var holder: MemberKey?
  /// Whether the user knows that only ``holder`` is in the way.
  var isQueued = false
  /// The members that asked while the lock was held; they are told of its release.
  private(set) var askers: [MemberKey] = []
  /// Higher epochs that other members claimed while the lock was held, and can never be granted.
  private(set) var voidEpochs: [LockEpoch] = []
  /// A higher claim that may yet succeed or have succeeded; its owner's agreement makes it void.
  var doubt: LockPromise?

  /// The most ``askers``, and the most ``voidEpochs``.
  static let listLimit = 16

  func stage(of member: MemberKey) -> Stage? { waiting.first { $0.member == member }?.stage }

  /// Waits for a member's answer at `stage`; nil once it has agreed or is no longer needed.
  mutating func setStage(_ stage: Stage?, of member: MemberKey) {
    let index = waiting.firstIndex { $0.member == member }
    switch (index, stage) {
    case (let index?, let stage?): waiting[index].stage = stage
    case (let index?, nil): waiting.remove(at: index)
    case (nil, let stage?): waiting.append(Wait(member: member, stage: stage))
    case (nil, nil): break
    }
  }

  /// Moves a member on to `next` if it is at `stage`; returns whether it was.
  mutating func move(_ member: MemberKey, from stage: Stage, to next: Stage) -> Bool {
    guard let index = waiting.firstIndex(where: { $0.member == member }),
      waiting[index].stage == stage
    else { return false }
    waiting[index].stage = next
    return true
  }

  mutating func addAsker(_ member: MemberKey) {
    if askers.count < Self.listLimit, !askers.contains(member) { askers.append(member) }
  }

  /// Notes that this holder has refused a member's claim.
  ///
  /// A member that has agreed to this lock never takes it with that epoch. Any other may be deaf.
  mutating func recordRefusal(of epoch: LockEpoch, to member: MemberKey) {
    guard epoch > self.epoch, !voidEpochs.contains(epoch) else { return }
    if stage(of: member) == nil {
      addVoidEpoch(epoch)
    } else if doubt == nil || doubt?.owner == member {
      doubt = LockPromise(epoch: epoch, owner: member)
    }
  }

  /// Returns whether the epoch is new, and took the place of no other.
  @discardableResult
  mutating func addVoidEpoch(_ epoch: LockEpoch) -> Bool {
    guard !voidEpochs.contains(epoch) else { return false }
    voidEpochs.append(epoch)
    guard voidEpochs.count > Self.listLimit else { return true }
    voidEpochs.removeFirst()
    return false
  }
}
