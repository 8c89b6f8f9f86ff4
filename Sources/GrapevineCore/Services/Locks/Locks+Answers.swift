// Decides how this node replies to other members' lock requests.
extension Locks {
  /// Replies to as many requests as fit in one packet; the peer retries the rest.
  mutating func answer(
    _ batch: LockBatch<LockRequest>,
    to peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockBatch<LockReply> {
    if node.members.contains(peer) {
      sessions[peer].record(batch)
      if batch.requestsConfirmation, !claims.isEmpty { confirm(with: [peer], &node) }
    }
    // Reply with an empty batch while joining, since a seed node's requests can overtake its reply
    // to the join. Replying *wait* would mark this node as a possible holder, and a crash of this
    // node would then stall the claim.
    guard !grace.isNew else { return node.lockBatch([]) }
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

  mutating func answer(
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
    if let refusal = claims[id]?.refuse(request, of: peer) { return refusal }
    if epoch(of: id) != nil { concede(id, &node) }
    let mayBeInUse =
      node.clock < lost.blockedUntil(id)
      || pausedHolders.contains { possibleHolders.mayHold($0, id) }
    guard request.isHeld || !mayBeInUse else { return wait }
    let reply =
      request.isHeld
      ? memory.answerHolder(request, peer, &node) : memory.answerClaim(request, of: peer, &node)
    if claims[id]?.yields(to: request, of: peer, after: reply.answer) == true {
      let backOff = node.interval.eighth + node.random.time(below: node.interval.half)
      suspendClaim(id, until: node.clock.advanced(by: backOff))
    }
    return reply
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
}

// Handles the replies to this node's own requests.
extension Locks {
  mutating func handle(
    _ batch: LockBatch<LockReply>,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    if batch.items.isEmpty, sessions[peer].handshake.pauseLimit == nil,
      !sessions[peer].asked.isEmpty
    {
      // The peer was still joining, which takes much less than a round, so retry soon.
      sessions[peer].shortenRound(to: node.clock.advanced(by: InquiryBatch.pause))
      nextDue = min(nextDue, sessions[peer].roundEndsAt)
    }
    sessions[peer].record(batch)
    handle(batch.items, sequence, from: peer, &node)
  }

  mutating func handle(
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
      let id = reply.id
      if reply.answer == .released {
        transition(id, &node) { claim, _ in claim.handleRelease(by: peer) }
      } else if claims[id]?.pending.expects(sequence, from: peer, latest: lastSequence) == true {
        var agrees = false
        transition(id, &node) { claim, node in
          defer { agrees = !claim.pending.contains(peer) }
          return claim.handle(reply, from: peer, &node)
        }
        recordContact(with: peer, about: id, mayHold: !agrees, &node)
        tryGrant(id, &node)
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
      if claims[reply.id]?.competitors.isVoid(promise) == true {
        kept[kept.count - 1] = reply
      }
    }
    return kept
  }
}
