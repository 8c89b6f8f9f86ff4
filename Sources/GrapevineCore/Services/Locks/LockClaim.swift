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
    /// Give up the lock, because another node has acquired it or may have done so.
    case concede
  }

  let id: LockID
  let ring: RingID?
  private(set) var phase: Phase = .suspended
  /// The claimed epoch, or zero while the claim is suspended.
  private(set) var epoch: LockEpoch = 0
  var pending: PendingReplies = PendingReplies()
  /// The ``Locks/activeTime(_:)`` at which the node sent its first request.
  private(set) var requestedAt: TimeAmount = .zero
  /// The epoch that the next attempt must exceed.
  private(set) var outbidBy: LockEpoch = 0
  /// The member that replied that it holds the lock.
  private(set) var holder: MemberKey?
  /// Whether the user has been notified that only ``holder`` blocks the claim.
  private var isQueued: Bool = false
  private(set) var competitors: CompetingClaims = CompetingClaims()
  /// The members that must agree in a majority ring; nil in other rings, and while suspended.
  private(set) var clearance: Clearance?

  init(_ id: LockID, in ring: RingID?) {
    self.id = id
    self.ring = ring
  }

  var isHeld: Bool { phase == .held }

  /// Whether all members with a lease have agreed, except for a holder to queue behind.
  var isCleared: Bool {
    guard let clearance else { return true }
    return clearance.awaited?.allSatisfy { $0 == holder && pending.contains($0) } == true
  }
}

// MARK: Acquiring

extension LockClaim {
  mutating func start(
    epoch: LockEpoch,
    awaiting pending: PendingReplies,
    _ clearance: Clearance?,
    at time: TimeAmount
  ) {
    let firstRequestedAt = phase == .suspended ? time : requestedAt
    self = LockClaim(id, in: ring)
    self.clearance = clearance
    (phase, self.epoch, self.pending, requestedAt) = (.requested, epoch, pending, firstRequestedAt)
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
    // Skipped members stay pending, so that they learn who holds the lock.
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
    phase == .suspended ? [] : [.ask(members.filter { pending.require($0) })]
  }

  /// Stops waiting for a member that is no longer live.
  mutating func handleDeparture(of member: MemberKey, mayHaveRefused: Bool) -> [Step] {
    guard pending.contains(member) else { return [] }
    // There is no way left to find out whether the member's own claim succeeded.
    if competitors.unresolved?.owner == member { return [.concede] }
    if !isHeld, mayHaveRefused { return [.restart] }
    pending.remove(member)
    return []
  }

  /// Handles the end of a member's process, which may have held the lock under a higher epoch.
  func handleEnd(of member: MemberKey) -> [Step] {
    clearance?.mayAwait(member) == true ? [.restart] : []
  }

  mutating func handle(_ outcome: Lease.Outcome) -> [Step] {
    clearance?.handle(outcome) == true ? [.restart] : []
  }
}

// MARK: Other members' requests

extension LockClaim {
  /// Refuses a request for a lock that this node holds, or returns nil if it can't.
  ///
  /// If there are two holders, such as after a partition, the higher epoch wins.
  mutating func refuse(_ request: LockRequest, of peer: MemberKey) -> LockReply? {
    guard isHeld, !request.isHeld || request.epoch <= epoch else { return nil }
    competitors.add(peer)
    if request.epoch > epoch, clearance == nil {
      competitors.recordRefusal(of: request.epoch, to: peer, hasAgreed: !pending.contains(peer))
    }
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
  mutating func handle(_ reply: LockReply, from peer: MemberKey, _ node: inout LocalNode) -> [Step]
  {
    switch (reply.answer, isHeld) {
    case (.free, false) where reply.epoch == epoch:
      pending.remove(peer)
      clearance?.recordAgreement(of: peer)
    case (.free, true) where reply.epoch == epoch:
      // Under a lease, no other claim can have succeeded.
      return handleConfirmation(by: peer, despite: clearance == nil ? reply.promise : nil, &node)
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

  /// Handles a member's confirmation of the lock, which counts once `promise` is known to be void.
  private mutating func handleConfirmation(
    by peer: MemberKey,
    despite promise: LockPromise?,
    _ node: inout LocalNode
  ) -> [Step] {
    var steps: [Step] = []
    for case let claim? in [competitors.unresolved, promise] where claim.owner == peer {
      // The others may have promised epochs to the peer's earlier claims, and such a claim can be
      // resolved only while its owner is live.
      if competitors.markVoid(claim) { steps += askAgain(node.livePeers.filter { $0 != peer }) }
    }
    guard let promise, promise.epoch >= epoch, !competitors.isVoid(promise) else {
      pending.remove(peer)
      return steps
    }
    // Without an owner, there is no way left to find out whether that claim succeeded.
    guard let owner = promise.owner else { return steps + [.concede] }
    let isResolving = competitors.unresolved?.owner.map(pending.contains) == true
    if !isResolving, owner != node.key, node.members.isLive(owner) {
      competitors.unresolved = promise
      steps += askAgain([owner])
    }
    return steps + retryLater(peer)
  }

  private mutating func retryLater(_ peer: MemberKey) -> [Step] {
    pending.move(peer, from: .asked, to: .refused) ? [.retryLater(peer)] : []
  }
}
