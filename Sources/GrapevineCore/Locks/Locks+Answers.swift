// Decides how this node replies to other members' lock requests.
extension Locks {
  mutating func answer(
    _ request: LockRequest,
    to peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    // The peer may have mistaken this node for an earlier release, so send it a batch.
    if node.members.isLive(peer) { scheduleHandshake(peer, &node) }
    var reply = answer(
      request,
      to: peer,
      pausedHolders: possiblyPausedMembers(for: peer, &node),
      &node
    )
    // This node's own claim is known to have failed, so don't report it as a possible grant.
    if reply.promise?.owner == node.key { reply.promise = nil }
    return reply.unbatched
  }

  /// Replies to as many requests as fit in one packet; the peer retries the rest.
  mutating func answer(
    _ batch: LockBatch<LockRequest>,
    to peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockBatch<LockReply> {
    if node.members.contains(peer) {
      updateBatchSupport(of: peer, &node) { $0.record(batch) }
      if batch.requestsConfirmation, !claims.isEmpty { confirm(with: [peer], &node) }
    }
    // Reply with an empty batch while joining, since a seed node's requests can overtake its reply
    // to the join. Replying *wait* would mark this node as a possible holder, and a crash of this
    // node would then stall the claim.
    guard !isNew else { return node.lockBatch([]) }
    let paused = possiblyPausedMembers(for: peer, &node)
    var remainingSize = node.configuration.maximumPacketSize - LockFormat.headerSize
    var replies: [LockReply] = []
    for request in batch.items where remainingSize >= LockFormat.itemSize + LockFormat.promiseSize {
      let reply = answer(request, to: peer, pausedHolders: paused, &node)
      // The first promise may be void, so report each additional promise in a separate reply.
      let additional =
        reply.promise == nil ? [] : memory.promises(against: request, of: peer, node).dropFirst()
      let size = LockFormat.itemSize + (reply.promise == nil ? 0 : LockFormat.promiseSize)
      remainingSize -= (1 + additional.count) * size
      guard remainingSize >= 0, replies.count + additional.count < LockFormat.batchLimit else {
        break
      }
      replies.append(reply)
      for promise in additional {
        replies.append(LockReply(id: reply.id, epoch: reply.epoch, answer: .free, promise: promise))
      }
    }
    return node.lockBatch(replies, requestsConfirmation: batch.requestsConfirmation)
  }

  private mutating func answer(
    _ request: LockRequest,
    to peer: MemberKey,
    pausedHolders: [MemberKey],
    _ node: inout LocalNode
  ) -> LockReply {
    let id = request.id
    let wait = LockReply(id: id, epoch: request.epoch, answer: .wait)
    recordContact(with: peer, about: id, mayHold: true, &node)
    if request.isHeld, !node.members.contains(peer) {
      possibleHolders.recordUnknownHolder(of: id, for: 2 * node.interval, now: node.clock)
      suspendClaim(id, until: possibleHolders.blockedUntil(id))
    }
    guard node.phase == .active, node.members.isLive(peer) else { return wait }
    if let own = epoch(of: id) {
      guard request.isHeld, own < request.epoch else {
        claims[id]?.addContender(peer)
        if !request.isHeld { claims[id]?.recordRefusal(of: request.epoch, to: peer) }
        return LockReply(id: id, epoch: own, answer: .held)
      }
      // If there are two holders, such as after a partition, the higher epoch wins.
      concede(id, &node)
    }
    guard request.isHeld || !pausedHolders.contains(where: { possibleHolders.mayHold($0, id) })
    else { return wait }
    let reply =
      request.isHeld
      ? memory.answerHolder(request, peer, &node) : memory.answerClaim(request, of: peer, &node)
    guard let claim = claims[id] else { return reply }
    // Let this node's claim continue if it still waits for the holder, since the claim can't
    // succeed without the holder's reply.
    let isOutbid =
      request.isHeld
      ? claim.stage(of: peer) == nil || claim.epoch <= request.epoch : reply.answer == .free
    if isOutbid {
      let backOff = node.interval.eighth + node.random.time(below: node.interval.half)
      suspendClaim(id, until: node.clock.advanced(by: backOff))
    }
    return reply
  }

  /// Returns the suspected members that may still hold locks after `peer` has declared them down.
  ///
  /// Such a member has a longer pause limit than `peer`. It has checked the pause limits of all
  /// members that it knows, but `peer` may have joined since that check.
  private mutating func possiblyPausedMembers(for peer: MemberKey, _ node: inout LocalNode)
    -> [MemberKey]
  {
    guard node.pauseLimit > node.minimumPauseLimit else { return [] }
    // Pause limits are transmitted in whole milliseconds.
    let limit = max(node.minimumPauseLimit, sessions[peer].batchSupport.pauseLimit ?? .zero)
    guard node.pauseLimit.wholeMilliseconds > limit.wholeMilliseconds else { return [] }
    let candidates = node.livePeers.filter {
      $0 != peer && sessions[$0].batchSupport.pauseLimit ?? .zero > limit
    }
    for member in candidates {
      guard let slot = node.members.slot(of: member), node.members.isSuspected(slot) else {
        continue
      }
      sessions[member].presumedPausedUntil = node.clock.advanced(by: 3 * node.interval)
    }
    return candidates.filter { sessions[$0].presumedPausedUntil > node.clock }
  }

  /// Records whether a member may hold a lock, and restarts its silence timeout.
  ///
  /// A message about any lock shows that the member isn't silent, even if other packets are lost.
  private mutating func recordContact(
    with peer: MemberKey,
    about id: LockID,
    mayHold: Bool,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    possibleHolders.record(peer, id, mayHold: mayHold)
    possibleHolders.wait(for: peer, until: node.clock.advanced(by: node.lockSilenceLimit))
  }

  private mutating func updateBatchSupport(
    of peer: MemberKey,
    _ node: inout LocalNode,
    _ body: (inout LockBatchSupport) -> Void
  ) {
    let wasEarlierRelease = sessions[peer].batchSupport.isEarlierRelease
    body(&sessions[peer].batchSupport)
    guard wasEarlierRelease else { return }
    if hasRings { node.emit(.peerChanged(node.id)) }
    scheduleHandshake(peer, &node)
  }
}

// Handles the replies to this node's own requests.
extension Locks {
  /// Records an unbatched reply, which any release could have sent.
  mutating func recordSingleReply(from peer: MemberKey) {
    if sessions[peer].batchSupport.hasSentRequest {
      sessions[peer].batchSupport.recordSingleReply()
    }
  }

  mutating func handle(
    _ reply: LockReply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    recordSingleReply(from: peer)
    var reply = reply
    if reply.answer == .outbid, epoch(of: reply.id) != nil {
      // An unbatched *outbid* may mean only a promise. Only a batch reply distinguishes a promise
      // from a grant.
      let promise = LockPromise(epoch: reply.epoch, owner: nil)
      let isFinal = sessions[peer].batchSupport.ignoresBatches
      reply.answer = isFinal ? .free : .wait
      (reply.epoch, reply.promise) = (epoch(of: reply.id) ?? 0, promise)
    }
    handle([reply], sequence, from: peer, &node)
  }

  mutating func handle(
    _ batch: LockBatch<LockReply>,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    if batch.items.isEmpty, sessions[peer].batchSupport.pauseLimit == nil,
      !sessions[peer].asked.isEmpty
    {
      // The peer was still joining, which takes much less than a round, so retry soon.
      sessions[peer].shortenRound(to: node.clock.advanced(by: Question.batchDelay))
      nextDue = min(nextDue, sessions[peer].roundEndsAt)
    }
    updateBatchSupport(of: peer, &node) { $0.record(batch) }
    handle(batch.items, sequence, from: peer, &node)
  }

  private mutating func handle(
    _ replies: [LockReply],
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    if let first = replies.first, first.answer != .released { sessions[peer].recordReply() }
    if replies.first?.answer != .released, let since = sessions[peer].mayBeDeafSince.take(),
      node.clock.since(since) >= node.responseTimeout.half, !claims.isEmpty
    {
      // The peer may have taken locks while it was deaf, and may die before it says so.
      confirm(with: node.livePeers, &node)
    }
    for reply in decisiveReplies(among: replies) {
      guard let (stage, isHeld, isRecent) = status(of: reply.id, with: peer, sequence) else {
        continue
      }
      if reply.answer == .released {
        guard !isHeld, stage != .unasked else { continue }
        askAgain([peer], about: reply.id, &node)
      } else if isRecent {
        let agrees =
          isHeld
          ? handleConfirmationReply(reply, peer, &node) : handleClaimReply(reply, peer, &node)
        recordContact(with: peer, about: reply.id, mayHold: !agrees, &node)
        if agrees { claims[reply.id]?.setStage(nil, of: peer) }
        tryGrant(reply.id, &node)
      }
    }
    if sessions[peer].hasPacketsToSend { nextDue = min(nextDue, node.clock) }
  }

  /// Keeps one reply per lock: the first reply whose promise isn't void, or else the last reply.
  private func decisiveReplies(among replies: [LockReply]) -> [LockReply] {
    var kept: [LockReply] = []
    kept.reserveCapacity(replies.count)
    for reply in replies {
      guard let last = kept.last, last.id == reply.id, let promise = last.promise else {
        kept.append(reply)
        continue
      }
      if claims[reply.id]?.voidEpochs.contains(promise.epoch) == true {
        kept[kept.count - 1] = reply
      }
    }
    return kept
  }

  /// Returns the state of a claim that waits for `peer`.
  ///
  /// `isRecent` says whether `sequence` belongs to one of the claim's requests.
  private func status(
    of id: LockID,
    with peer: MemberKey,
    _ sequence: SequenceNumber
  ) -> (stage: LockClaim.Stage, isHeld: Bool, isRecent: Bool)? {
    guard let claim = claims[id], let stage = claim.stage(of: peer) else { return nil }
    let distance = sequence &- claim.sequence
    return (stage, claim.isHeld, distance > 0 && distance <= lastSequence &- claim.sequence)
  }

  /// Handles a reply about a lock that this node is acquiring, and returns whether `peer` agrees.
  private mutating func handleClaimReply(
    _ reply: LockReply,
    _ peer: MemberKey,
    _ node: inout LocalNode
  ) -> Bool {
    let (id, epoch) = (reply.id, claims[reply.id]?.epoch ?? 0)
    switch reply.answer {
    case .free: return reply.epoch == epoch
    case .outbid where reply.epoch >= epoch:
      claims[id]?.outbidBy = reply.epoch
      let delay = .nanoseconds(1) + node.random.time(below: node.interval.quarter)
      suspendClaim(id, until: node.clock.advanced(by: delay))
    case .held:
      memory.recordGrant(id, reply.epoch)
      claims[id]?.holder = peer
      retryLater(id, with: peer)
    case .outbid, .wait, .released: break
    }
    return false
  }

  /// Handles a reply about a lock that this node holds, and returns whether `peer` agrees.
  private mutating func handleConfirmationReply(
    _ reply: LockReply,
    _ peer: MemberKey,
    _ node: inout LocalNode
  ) -> Bool {
    let id = reply.id
    guard let epoch = epoch(of: id), reply.answer != .wait else { return false }
    guard reply.answer == .free else {
      // Another node has acquired the lock in the meantime, for example across a partition.
      if reply.epoch >= epoch { concede(id, &node) }
      return false
    }
    guard reply.epoch == epoch else { return false }
    for promise in [claims[id]?.unresolvedClaim, reply.promise] {
      if let promise, promise.owner == peer { markVoid(promise, about: id, &node) }
    }
    guard let promise = reply.promise, promise.epoch >= epoch,
      claims[id]?.voidEpochs.contains(promise.epoch) == false
    else { return true }
    guard let owner = promise.owner else {
      // Give up the lock, since there is no way left to find out whether that claim succeeded.
      concede(id, &node)
      return false
    }
    let isResolving =
      claims[id]?.unresolvedClaim?.owner.map { claims[id]?.stage(of: $0) != nil } == true
    if !isResolving, owner != node.key, node.members.isLive(owner) {
      claims[id]?.unresolvedClaim = promise
      askAgain([owner], about: id, &node)
    }
    retryLater(id, with: peer)
    return false
  }

  /// Records that a member has given up its claim to a lock that this node holds.
  ///
  /// The other members are asked again. They may have promised epochs to earlier claims, and such a
  /// claim can be resolved only while its owner is live.
  private mutating func markVoid(_ claim: LockPromise, about id: LockID, _ node: inout LocalNode) {
    if claims[id]?.unresolvedClaim == claim { claims[id]?.unresolvedClaim = nil }
    guard claims[id]?.addVoidEpoch(claim.epoch) == true else { return }
    askAgain(node.livePeers.filter { $0 != claim.owner }, about: id, &node)
  }

  /// Schedules a later retry for a member that replied without agreeing.
  private mutating func retryLater(_ id: LockID, with peer: MemberKey) {
    guard claims[id]?.move(peer, from: .asked, to: .refused) == true else { return }
    sessions[peer].refused.append(id)
  }
}
