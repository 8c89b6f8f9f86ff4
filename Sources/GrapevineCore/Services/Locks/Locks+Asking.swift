// Decides which lock requests are sent to each member, and when they are retried.
extension Locks {
  /// The maximum number of packets sent at a time; a full batch counts as five.
  static let packetLimit = 256

  /// Runs the timers that are due, and returns the requests to send.
  mutating func advance(_ node: inout LocalNode) -> [InquiryBatch] {
    guard nextDue <= node.clock else { return [] }
    nextDue = node.clock
    for member in sessions.active where !node.members.isLive(member) {
      stopWaiting(for: member, &node)
    }
    while let timer = timers.min, timer.dueAt <= node.clock {
      _ = timers.popMin()
      lost.expire(timer.lock, now: node.clock)
      resumeClaim(timer.lock, &node)
    }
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
    var first = min(timers.min?.dueAt ?? .never, voting.nextDue)
    if wait.isRunning { first = min(first, wait.endsAt) }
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

  /// Asks `members` whether they know of a later grant of a lock that this node holds.
  mutating func confirmLocks(with members: [MemberKey], _ node: inout LocalNode) {
    for id in sortedLocks where epoch(of: id) != nil {
      transition(id, &node) { $0.askAgain(members) }
    }
  }

  /// Stops waiting for a member that is no longer live, and resolves the claims that needed it.
  mutating func stopWaiting(for member: MemberKey, _ node: inout LocalNode) {
    for id in sessions[member].removeAll() {
      transition(id, &node) { $0.handleDeparture(of: member) }
    }
  }

  private mutating func endRound(with member: MemberKey, _ node: inout LocalNode) {
    let (unanswered, refused) = sessions[member].endRound(&node)
    for (locks, stage) in [(unanswered, PendingReplies.Stage.asked), (refused, .refused)] {
      for id in locks where claims[id]?.pending.move(member, from: stage, to: .unasked) == true {
        sessions[member].unasked.append(id)
      }
    }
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
    let capacity = sessions[member].isNarrow ? 1 : node.lockBatchCapacity
    while packetBudget > 0, sessions[member].hasCapacity {
      let items = dequeueRequests(for: member, count: capacity)
      guard !items.isEmpty else { break }
      sessions[member].recordRequest(for: items.map(\.id))
      packetBudget -= 1 + items.count / 16
      outgoing.append(InquiryBatch(.locks(items), nextSequence(&node), [member]))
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
      let reply = Inquiry.Reply.locks(items)
      node.send(reply, 0, to: node.members.endpoint(inSlot: slot))
      packetBudget -= 1 + items.count / 16
    }
  }
}

extension LocalNode {
  var lockBatchCapacity: Int {
    LockFormat.batchCapacity(packetSize: configuration.maximumPacketSize)
  }
}
