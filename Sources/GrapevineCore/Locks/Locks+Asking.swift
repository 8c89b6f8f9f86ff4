// Decides which lock requests are sent to each member, and when they are retried.
extension Locks {
  /// The maximum number of packets sent at a time; a full batch counts as five.
  static let packetLimit = 256

  /// Runs the timers that are due, and returns the requests to send.
  mutating func advance(_ node: inout LocalNode) -> [Question] {
    guard nextDue <= node.clock else { return [] }
    lostTime += node.clock.since(nextDue)
    nextDue = node.clock
    for member in sessions.active where !node.members.isLive(member) {
      stopWaiting(for: member, &node)
    }
    while let timer = timers.least, timer.dueAt <= node.clock {
      _ = timers.removeLeast()
      if claims[timer.lock]?.epoch == 0 { start(timer.lock, &node) }
      conclude(timer.lock, &node)
    }
    if confirmation.dueAt <= node.clock {
      let members = confirmation.members.sorted().filter { node.members.isLive($0) }
      (confirmation.members, confirmation.dueAt) = ([], .never)
      askAgain(members, &node)
    }
    var questions: [Question] = []
    var room = Self.packetLimit
    for member in sessions.active where sessions[member].roundEndsAt <= node.clock {
      endRound(with: member, &node)
    }
    for member in sessions.active {
      sendReleases(to: member, &room, &node)
      ask(member, &questions, &room, &node)
      sessions[member].beginRound(&node)
    }
    sessions.reorder()
    nextDue = earliestTimer
    if let first = sessions.active.first, sessions[first].hasPacketsToSend {
      nextDue = min(nextDue, node.clock.advanced(by: Question.pause))
    }
    return questions
  }

  /// The earliest deadline among the rounds, the claim timers and the pending confirmation.
  var earliestTimer: Instant {
    let first = min(timers.least?.dueAt ?? .never, confirmation.dueAt)
    return sessions.active.reduce(first) { min($0, sessions[$1].roundEndsAt) }
  }

  mutating func takeSequence(_ node: inout LocalNode) -> SequenceNumber {
    lastSequence = node.takeSequence()
    return lastSequence
  }

  mutating func ignoreEarlierAnswers(about id: LockID, _ node: inout LocalNode) {
    let sequence = takeSequence(&node)
    claims[id]?.sequence = sequence
  }
}

// MARK: Scheduling requests

extension Locks {
  /// Queues a lock request to a member that the claim lists as `unasked`.
  mutating func enqueue(_ id: LockID, for member: MemberKey, _ node: inout LocalNode) {
    sessions.activate(member) { session in
      session.unasked.append(id)
      session.hurry(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Schedules an empty batch as a handshake, which is retried until the member replies.
  mutating func greet(_ member: MemberKey, _ node: inout LocalNode) {
    guard !sessions[member].dialect.isEarlierRelease else { return }
    sessions.activate(member) { session in
      session.dialect.needsGreeting = true
      session.hurry(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Requires fresh replies from `members` for all held and claimed locks.
  mutating func askAgain(_ members: [MemberKey], _ node: inout LocalNode) {
    for id in sortedLocks where claims[id]?.epoch != 0 { askAgain(members, about: id, &node) }
  }

  mutating func askAgain(_ members: [MemberKey], about id: LockID, _ node: inout LocalNode) {
    // A reply that is already in flight may predate a grant on the other side.
    if epoch(of: id) != nil { ignoreEarlierAnswers(about: id, &node) }
    for member in members where claims[id]?.stage(of: member) != .unasked {
      claims[id]?.setStage(.unasked, of: member)
      enqueue(id, for: member, &node)
    }
  }

  /// Stops waiting for a member that is no longer live, and resolves the claims that needed it.
  mutating func stopWaiting(for member: MemberKey, _ node: inout LocalNode) {
    if sessions[member].mayBeDeaf, !claims.isEmpty { confirm(with: node.livePeers, &node) }
    let locks = sessions[member].removeAll()
    // Members that know it as a holder may have agreed to a claim before they suspected it.
    let mayBePaused = !locks.isEmpty && mayMissPausedHolder(node)
    for id in locks where claims[id]?.stage(of: member) != nil {
      if claims[id]?.doubt?.owner == member {
        // There is no way left to find out whether the member's claim succeeded.
        concede(id, &node)
      } else if epoch(of: id) == nil, mayBePaused || rivals.mayHold(member, id) {
        // The member may have refused this epoch, so restart the claim with a new one.
        start(id, &node)
      } else {
        claims[id]?.setStage(nil, of: member)
        conclude(id, &node)
      }
    }
  }

  private mutating func endRound(with member: MemberKey, _ node: inout LocalNode) {
    let wasKnown = sessions[member].dialect.isEarlierRelease
    let (unanswered, refused) = sessions[member].endRound(&node)
    if hasRings, !wasKnown, sessions[member].dialect.isEarlierRelease {
      node.tell(.peerChanged(node.id))
    }
    for (locks, stage) in [(unanswered, LockClaim.Stage.asked), (refused, .refused)] {
      for id in locks where claims[id]?.move(member, from: stage, to: .unasked) == true {
        sessions[member].unasked.append(id)
      }
    }
    guard rivals.isSilent(member, now: node.clock) else { return }
    var open = sessions[member].unasked
    while let id = open.next() { conclude(id, &node) }
  }
}

// MARK: Packets

extension Locks {
  private mutating func ask(
    _ member: MemberKey,
    _ questions: inout [Question],
    _ room: inout Int,
    _ node: inout LocalNode
  ) {
    let dialect = sessions[member].dialect
    let capacity = dialect.asksSingly ? 1 : node.lockBatchCapacity
    var requests: [Inquiry.Request] = []
    func makeBatch(_ items: [LockRequest]) -> Inquiry.Request {
      .locks(node.lockBatch(items, requestsConfirmation: dialect.requestsConfirmation))
    }
    while room > 0, sessions[member].hasRoom {
      let items = nextRequests(for: member, count: capacity)
      guard let first = items.first else { break }
      requests.append(dialect.asksSingly ? .lock(first) : makeBatch(items))
      sessions[member].recordQuestion()
      room -= 1 + items.count / 16
    }
    let isGreeting = requests.isEmpty && room > 0 && dialect.isGreetingDue
    guard isGreeting || !requests.isEmpty else { return }
    // Every release replies to a version request, which distinguishes an earlier release from a
    // silent member.
    if isGreeting, dialect.asksSingly { requests.append(.version) }
    // The batch goes last, because an earlier release closes a stream that carries a batch.
    if isGreeting || (dialect.asksSingly && !dialect.hasAsked && !dialect.isEarlierRelease) {
      requests.append(makeBatch([]))
      room -= 2
    }
    sessions[member].dialect.recordQuestion()
    for request in requests { questions.append(Question(request, takeSequence(&node), [member])) }
  }

  private mutating func nextRequests(for member: MemberKey, count: Int) -> [LockRequest] {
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
    _ room: inout Int,
    _ node: inout LocalNode
  ) {
    guard !sessions[member].released.isEmpty, let slot = node.members.slot(of: member) else {
      return
    }
    let usesBatches = sessions[member].dialect.pauseLimit != nil
    let capacity = usesBatches ? node.lockBatchCapacity : 1
    while room > 0, let first = sessions[member].released.next() {
      var items = [first]
      while items.count < capacity, let next = sessions[member].released.next() {
        items.append(next)
      }
      let reply: Inquiry.Reply = usesBatches ? .locks(node.lockBatch(items)) : .lock(first)
      node.send(reply, 0, to: node.members.endpoint(inSlot: slot))
      room -= 1 + items.count / 16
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
      pauseLimit: pauseLimit / 1_000_000,
      items: items
    )
  }
}
