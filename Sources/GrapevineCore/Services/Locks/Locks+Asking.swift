// Decides which lock requests are sent to each member, and when they are retried.
extension Locks {
  /// The maximum number of packets sent at a time; a full batch counts as five.
  static let packetLimit = 256

  /// Runs the timers that are due, and returns the requests to send.
  mutating func advance(_ node: inout LocalNode) -> [InquiryBatch] {
    guard nextDue <= node.clock else { return [] }
    totalLateness += node.clock.since(nextDue)
    nextDue = node.clock
    for member in sessions.active where !node.members.isLive(member) {
      stopWaiting(for: member, &node)
    }
    while let timer = timers.min, timer.dueAt <= node.clock {
      _ = timers.popMin()
      lost.expire(timer.lock, now: node.clock)
      resumeClaim(timer.lock, &node)
    }
    if confirmation.dueAt <= node.clock {
      let members = confirmation.members.sorted().filter { node.members.isLive($0) }
      (confirmation.members, confirmation.dueAt) = ([], .never)
      askAgain(members, &node)
    }
    advanceMinorityWait(&node)
    var outgoing: [InquiryBatch] = []
    advanceLeases(&outgoing, &node)
    var packetBudget = Self.packetLimit
    for member in sessions.active where sessions[member].roundEndsAt <= node.clock {
      endRound(with: member, &node)
    }
    for member in sessions.active {
      sendReleases(to: member, &packetBudget, &node)
      appendRequests(member, &outgoing, &packetBudget, &node)
      sessions[member].beginRound(&node)
    }
    sessions.reorder()
    nextDue = earliestTimer
    if let first = sessions.active.first, sessions[first].hasPacketsToSend {
      nextDue = min(nextDue, node.clock.advanced(by: InquiryBatch.pause))
    }
    return outgoing
  }

  /// The earliest deadline of any timer.
  var earliestTimer: Instant {
    var first = min(timers.min?.dueAt ?? .never, confirmation.dueAt, minority.nextDue)
    for ring in rings { first = min(first, ring.nextDue) }
    return sessions.active.reduce(first) { min($0, sessions[$1].roundEndsAt) }
  }

  mutating func nextSequence(_ node: inout LocalNode) -> SequenceNumber {
    // Stay clear of the numbers of relayed requests, whose repeated replies end up here too.
    lastSequence = node.nextSequence() &+ 1 << 31
    return lastSequence
  }

  mutating func ignoreEarlierReplies(about id: LockID, _ node: inout LocalNode) {
    let sequence = nextSequence(&node)
    claims[id]?.pending.sequence = sequence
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
    sessions.activate(member) { session in
      session.handshake.isNeeded = true
      session.resetBackOff(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Requires fresh replies from `members` for all held and claimed locks.
  mutating func askAgain(_ members: [MemberKey], _ node: inout LocalNode) {
    for id in sortedLocks { transition(id, &node) { claim, _ in claim.askAgain(members) } }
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
    for id in locks {
      let mayHaveRefused = mayBePaused || possibleHolders.mayHold(member, id)
      transition(id, &node) { claim, _ in
        claim.handleDeparture(of: member, mayHaveRefused: mayHaveRefused)
      }
      tryGrant(id, &node)
    }
  }

  private mutating func endRound(with member: MemberKey, _ node: inout LocalNode) {
    let (unanswered, refused) = sessions[member].endRound(&node)
    for (locks, stage) in [(unanswered, PendingReplies.Stage.asked), (refused, .refused)] {
      for id in locks where claims[id]?.pending.move(member, from: stage, to: .unasked) == true {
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
    _ outgoing: inout [InquiryBatch],
    _ packetBudget: inout Int,
    _ node: inout LocalNode
  ) {
    let (dialect, handshake) = (sessions[member].dialect, sessions[member].handshake)
    let needsEmptyBatch = dialect.usesSingleRequests && !sessions[member].hasSentRequest
    let capacity = dialect.requestsPerPacket(atMost: node.lockBatchCapacity)
    var batches: [LockBatch<LockRequest>] = []
    func append(_ items: [LockRequest], cost: Int) {
      batches.append(node.lockBatch(items, requestsConfirmation: handshake.requestsConfirmation))
      sessions[member].recordRequest(for: items.map(\.id))
      packetBudget -= cost
    }
    while packetBudget > 0, sessions[member].hasCapacity {
      let items = dequeueRequests(for: member, count: capacity)
      guard !items.isEmpty else { break }
      append(items, cost: 1 + items.count / 16)
    }
    if batches.isEmpty ? packetBudget > 0 && sessions[member].isHandshakeDue : needsEmptyBatch {
      append([], cost: 2)
    }
    for batch in batches {
      outgoing.append(InquiryBatch(dialect.request(for: batch), nextSequence(&node), [member]))
    }
  }

  private mutating func dequeueRequests(for member: MemberKey, count: Int) -> [LockRequest] {
    var requests: [LockRequest] = []
    while requests.count < count, let id = sessions[member].unasked.next() {
      if let request = claims[id]?.nextRequest(to: member) { requests.append(request) }
    }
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
    let capacity = node.lockBatchCapacity
    while packetBudget > 0, let first = sessions[member].released.next() {
      var items = [first]
      while items.count < capacity, let next = sessions[member].released.next() {
        items.append(next)
      }
      let reply = Inquiry.Reply.locks(node.lockBatch(items))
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
