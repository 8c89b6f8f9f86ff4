/// The state machine of one lock that this node holds or is acquiring.
///
/// A claim is *suspended* until it may start. It is then *requested* under one epoch, until all
/// members have agreed and it is *held*, or until it is suspended again. A held claim can wait for
/// replies too, which confirm the lock.
struct LockClaim: Sendable {
  enum Phase: Sendable {
    case suspended
    case requested
    case held
  }

  /// The work that a transition leaves to ``Locks``.
  enum Step: Sendable {
    /// Send these members a new request.
    case ask([MemberKey])
    /// Repeat the request to a member that has refused it, after a delay.
    case retryLater(MemberKey)
    case recordGrant(LockEpoch)
    /// Suspend the claim briefly, because a member knows a higher epoch.
    case backOff
    /// Start again with a new epoch.
    case restart
    /// Give up the lock, because another node has acquired it.
    case concede
  }

  let id: LockID
  let ring: RingID
  private(set) var phase: Phase = .suspended
  /// The claimed epoch, or zero while the claim is suspended.
  private(set) var epoch: LockEpoch = 0
  var pending: PendingReplies = PendingReplies()
  /// The epoch that the next attempt must exceed.
  private(set) var outbidBy: LockEpoch = 0
  /// The member that replied that it holds the lock.
  private(set) var holder: MemberKey?
  /// Whether the user has been notified that only ``holder`` blocks the claim.
  private var isQueued: Bool = false
  /// The members to notify when the lock is released.
  private(set) var waiters: [MemberKey] = []
  /// The listed members that must agree; nil without a lease, and while suspended.
  private(set) var clearance: Clearance?

  /// The most members that a holder notifies of a release.
  private static var waiterLimit: Int { 16 }

  init(_ id: LockID, in ring: RingID) {
    self.id = id
    self.ring = ring
  }

  var isHeld: Bool { phase == .held }

  /// Whether all members have agreed, except for a holder to queue behind.
  var isCleared: Bool {
    guard pending.members.allSatisfy({ $0 == holder }) else { return false }
    return clearance.map { $0.awaited?.allSatisfy(pending.contains) == true } ?? true
  }
}

// MARK: Acquiring

extension LockClaim {
  mutating func start(epoch: LockEpoch, awaiting pending: PendingReplies, _ clearance: Clearance?) {
    self = LockClaim(id, in: ring)
    (phase, self.epoch, self.pending, self.clearance) = (.requested, epoch, pending, clearance)
  }

  /// Abandons the requested epoch, or returns false if there is none.
  mutating func suspend() -> Bool {
    guard phase == .requested else { return false }
    (phase, epoch, pending, holder, clearance) = (.suspended, 0, PendingReplies(), nil, nil)
    return true
  }

  /// Takes the lock, or queues behind its holder; no other member may be blocking the claim.
  ///
  /// Returns the event for the user, if anything has changed.
  mutating func grantOrQueue() -> EngineEvent? {
    if let holder, pending.contains(holder) {
      return exchange(&isQueued, with: true) ? nil : .lockQueued(id)
    }
    phase = .held
    return .lockGranted(id, epoch: epoch)
  }

  /// Returns the request for a member and marks it as sent, or nil if none is due.
  mutating func nextRequest(to member: MemberKey) -> LockRequest? {
    guard pending.move(member, from: .unasked, to: .asked) else { return nil }
    return LockRequest(id: id, epoch: epoch, isHeld: isHeld)
  }

  /// Requires fresh replies from `members`.
  mutating func askAgain(_ members: [MemberKey]) -> [Step] {
    [.ask(members.filter { pending.require($0) })]
  }

  /// Stops waiting for a member that is no longer live, and may have held the lock.
  mutating func handleDeparture(of member: MemberKey) -> [Step] {
    guard pending.contains(member) else { return [] }
    pending.remove(member)
    return isHeld ? [] : [.restart]
  }

  /// Handles the end of a member's process, which may have held the lock under a higher epoch.
  func handleEnd(of member: MemberKey) -> [Step] {
    clearance?.mayAwait(member) == true ? [.restart] : []
  }

  /// Applies the outcome of a round; `rivals` are the live members that must agree now.
  mutating func handle(_ outcome: Lease.Outcome, rivals: Set<MemberKey>) -> [Step] {
    guard phase == .requested else { return [] }
    guard clearance != nil else {
      guard case .renewed = outcome else { return [] }
      return [.restart]
    }
    guard clearance?.handle(outcome) == false else { return [.restart] }
    guard let awaited = clearance?.awaited else { return [] }
    if let holder, pending.contains(holder), !rivals.contains(holder) { return [.restart] }
    for member in pending.members where !rivals.contains(member) { pending.remove(member) }
    return askAgain(awaited.filter { rivals.contains($0) && !pending.contains($0) })
  }
}

// MARK: Other members' requests

extension LockClaim {
  /// Refuses a request for a lock that this node holds, or returns nil if it can't.
  ///
  /// If there are two holders, such as after a partition, the higher epoch wins.
  mutating func refuse(_ request: LockRequest, of peer: MemberKey) -> LockReply? {
    guard isHeld, !request.isHeld || request.epoch <= epoch else { return nil }
    if !waiters.contains(peer) { waiters = waiters.suffix(Self.waiterLimit - 1) + [peer] }
    return LockReply(id: id, epoch: epoch, answer: .held)
  }

  /// Returns whether this node's answer to a request ends its own attempt.
  func yields(to request: LockRequest, of peer: MemberKey, after answer: LockAnswer) -> Bool {
    guard !Mutation.majorityKeepsClaim.isEnabled else { return false }
    // A claim that still waits for the holder may continue, since it can't succeed without it.
    return request.isHeld ? !pending.contains(peer) || epoch <= request.epoch : answer == .free
  }
}

// MARK: Replies

extension LockClaim {
  /// Handles a holder's notification that it has released the lock.
  mutating func handleRelease(by peer: MemberKey) -> [Step] {
    !isHeld && pending.contains(peer) ? askAgain([peer]) : []
  }

  /// Handles a reply to a current request; `peer` stays pending unless it agrees.
  mutating func handle(_ reply: LockReply, from peer: MemberKey) -> [Step] {
    switch (reply.answer, isHeld) {
    case (.free, _) where reply.epoch == epoch:
      pending.remove(peer)
      clearance?.recordAgreement(of: peer)
    case (.outbid, false) where reply.epoch >= epoch:
      outbidBy = reply.epoch
      return [.backOff]
    case (.held, false):
      holder = peer
      return [.recordGrant(reply.epoch)] + retryLater(peer)
    case (.held, true), (.outbid, true): return reply.epoch >= epoch ? [.concede] : []
    case (.free, _), (.outbid, _), (.wait, _), (.released, _): break
    }
    return []
  }

  private mutating func retryLater(_ peer: MemberKey) -> [Step] {
    pending.move(peer, from: .asked, to: .refused) ? [.retryLater(peer)] : []
  }
}
