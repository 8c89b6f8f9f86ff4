// Decides which lock requests are sent to each member, and when they are retried.
extension Locks {
  /// The maximum number of packets sent at a time; a full batch counts as five.
  static let packetLimit = 256

  /// Runs the timers that are due, and returns the requests to send.
  mutating func advance(_ node: inout LocalNode) -> [Question] {
    guard nextDue <= node.clock else { return [] }
    totalLateness += node.clock.since(nextDue)
    nextDue = node.clock
    for member in sessions.active where !node.members.isLive(member) {
      stopWaiting(for: member, &node)
    }
    while let timer = timers.min, timer.dueAt <= node.clock {
      _ = timers.popMin()
      if claims[timer.lock]?.epoch == 0 { startClaim(timer.lock, &node) }
      tryGrant(timer.lock, &node)
    }
    if confirmation.dueAt <= node.clock {
      let members = confirmation.members.sorted().filter { node.members.isLive($0) }
      (confirmation.members, confirmation.dueAt) = ([], .never)
      askAgain(members, &node)
    }
    var questions: [Question] = []
    var packetBudget = Self.packetLimit
    for member in sessions.active where sessions[member].roundEndsAt <= node.clock {
      endRound(with: member, &node)
    }
    for member in sessions.active {
      sendReleases(to: member, &packetBudget, &node)
      appendRequests(member, &questions, &packetBudget, &node)
      sessions[member].beginRound(&node)
    }
    sessions.reorder()
    nextDue = earliestTimer
    if let first = sessions.active.first, sessions[first].hasPacketsToSend {
      nextDue = min(nextDue, node.clock.advanced(by: Question.batchDelay))
    }
    return questions
  }

  /// The earliest deadline among the rounds, the claim timers and the pending confirmation.
  var earliestTimer: Instant {
    let first = min(timers.min?.dueAt ?? .never, confirmation.dueAt)
    return sessions.active.reduce(first) { min($0, sessions[$1].roundEndsAt) }
  }

  mutating func nextSequence(_ node: inout LocalNode) -> SequenceNumber {
    lastSequence = node.nextSequence()
    return lastSequence
  }

  mutating func ignoreEarlierReplies(about id: LockID, _ node: inout LocalNode) {
    let sequence = nextSequence(&node)
    claims[id]?.sequence = sequence
  }
}

// MARK: Scheduling requests

extension Locks {
  /// Queues a lock request to a member that the claim lists as `unasked`.
  mutating func enqueue(_ id: LockID, for member: MemberKey, _ node: inout LocalNode) {
    sessions.activate(member) { session in
      session.unasked.append(id)
      session.resetBackOff(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Schedules an empty batch as a handshake, which is retried until the member replies.
  mutating func scheduleHandshake(_ member: MemberKey, _ node: inout LocalNode) {
    guard !sessions[member].batchSupport.isEarlierRelease else { return }
    sessions.activate(member) { session in
      session.batchSupport.needsHandshake = true
      session.resetBackOff(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Requires fresh replies from `members` for all held and claimed locks.
  mutating func askAgain(_ members: [MemberKey], _ node: inout LocalNode) {
    for id in sortedLocks where claims[id]?.epoch != 0 { askAgain(members, about: id, &node) }
  }

  mutating func askAgain(_ members: [MemberKey], about id: LockID, _ node: inout LocalNode) {
    // Ignore replies that are already in flight, since they may predate a grant to another node.
    if epoch(of: id) != nil { ignoreEarlierReplies(about: id, &node) }
    for member in members where claims[id]?.stage(of: member) != .unasked {
      claims[id]?.setStage(.unasked, of: member)
      enqueue(id, for: member, &node)
    }
  }

  /// Stops waiting for a member that is no longer live, and resolves the claims that needed it.
  mutating func stopWaiting(for member: MemberKey, _ node: inout LocalNode) {
    if sessions[member].mayBeDeafSince != nil, !claims.isEmpty {
      confirm(with: node.livePeers, &node)
    }
    let locks = sessions[member].removeAll()
    // The member may be a paused holder. Peers that know it as a holder may have agreed to a claim
    // before they suspected the member, so such claims must restart.
    let mayBePaused = !locks.isEmpty && mayMissPausedHolder(node)
    for id in locks where claims[id]?.stage(of: member) != nil {
      if claims[id]?.unresolvedClaim?.owner == member {
        // Give up the lock, since there is no way left to find out whether the member's claim
        // succeeded.
        concede(id, &node)
      } else if epoch(of: id) == nil, mayBePaused || possibleHolders.mayHold(member, id) {
        // The member may have refused this epoch, so restart the claim with a new epoch.
        startClaim(id, &node)
      } else {
        claims[id]?.setStage(nil, of: member)
        tryGrant(id, &node)
      }
    }
  }

  private mutating func endRound(with member: MemberKey, _ node: inout LocalNode) {
    let wasEarlierRelease = sessions[member].batchSupport.isEarlierRelease
    let (unanswered, refused) = sessions[member].endRound(&node)
    if hasRings, !wasEarlierRelease, sessions[member].batchSupport.isEarlierRelease {
      node.emit(.peerChanged(node.id))
    }
    for (locks, stage) in [(unanswered, LockClaim.Stage.asked), (refused, .refused)] {
      for id in locks where claims[id]?.move(member, from: stage, to: .unasked) == true {
        sessions[member].unasked.append(id)
      }
    }
    guard possibleHolders.hasTimedOut(member, now: node.clock) else { return }
    var outstanding = sessions[member].unasked
    while let id = outstanding.next() { tryGrant(id, &node) }
  }
}

// MARK: Packets

extension Locks {
  private mutating func appendRequests(
    _ member: MemberKey,
    _ questions: inout [Question],
    _ packetBudget: inout Int,
    _ node: inout LocalNode
  ) {
    let support = sessions[member].batchSupport
    let capacity = support.usesSingleRequests ? 1 : node.lockBatchCapacity
    var requests: [Inquiry.Request] = []
    func makeBatch(_ items: [LockRequest]) -> Inquiry.Request {
      .locks(node.lockBatch(items, requestsConfirmation: support.requestsConfirmation))
    }
    while packetBudget > 0, sessions[member].hasCapacity {
      let items = dequeueRequests(for: member, count: capacity)
      guard let first = items.first else { break }
      requests.append(support.usesSingleRequests ? .lock(first) : makeBatch(items))
      sessions[member].recordRequest()
      packetBudget -= 1 + items.count / 16
    }
    let isHandshake = requests.isEmpty && packetBudget > 0 && support.isHandshakeDue
    guard isHandshake || !requests.isEmpty else { return }
    // Add a version request to distinguish an earlier release from a silent member. Every release
    // replies to that request.
    if isHandshake, support.usesSingleRequests { requests.append(.version) }
    // The batch goes last, because an earlier release closes a stream that carries a batch.
    if isHandshake
      || (support.usesSingleRequests && !support.hasSentRequest && !support.isEarlierRelease)
    {
      requests.append(makeBatch([]))
      packetBudget -= 2
    }
    sessions[member].batchSupport.recordRequest()
    for request in requests { questions.append(Question(request, nextSequence(&node), [member])) }
  }

  private mutating func dequeueRequests(for member: MemberKey, count: Int) -> [LockRequest] {
    var requests: [LockRequest] = []
    while requests.count < count, let id = sessions[member].unasked.next() {
      guard claims[id]?.move(member, from: .unasked, to: .asked) == true, let claim = claims[id]
      else { continue }
      requests.append(LockRequest(id: id, epoch: claim.epoch, isHeld: claim.isHeld))
    }
    sessions[member].asked += requests.map(\.id)
    return requests
  }

  private mutating func sendReleases(
    to member: MemberKey,
    _ packetBudget: inout Int,
    _ node: inout LocalNode
  ) {
    guard !sessions[member].released.isEmpty, let slot = node.members.slot(of: member) else {
      return
    }
    let usesBatches = sessions[member].batchSupport.pauseLimit != nil
    let capacity = usesBatches ? node.lockBatchCapacity : 1
    while packetBudget > 0, let first = sessions[member].released.next() {
      var items = [first]
      while items.count < capacity, let next = sessions[member].released.next() {
        items.append(next)
      }
      let reply: Inquiry.Reply = usesBatches ? .locks(node.lockBatch(items)) : .lock(first)
      node.send(reply, 0, to: node.members.endpoint(inSlot: slot))
      packetBudget -= 1 + items.count / 16
    }
  }
}

extension LocalNode {
  var lockBatchCapacity: Int {
    LockFormat.batchCapacity(packetSize: configuration.maximumPacketSize)
  }

  func lockBatch<Item>(_ items: [Item], requestsConfirmation: Bool = false) -> LockBatch<Item> {
    LockBatch(
      requestsConfirmation: requestsConfirmation,
      pauseLimit: pauseLimit.wholeMilliseconds,
      items: items
    )
  }
}
