// Which lock questions go to which member, and when they are repeated.
extension Locks {
  /// The most packets that go out at a time; a full batch counts as five.
  static let packetLimit = 256

  /// Does what is due; returns the questions to send.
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

  /// When the first round, rest or confirmation ends.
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

// MARK: What to ask

extension Locks {
  /// Schedules the question about a lock whose claim has the member as `unasked`.
  mutating func enqueue(_ id: LockID, for member: MemberKey, _ node: inout LocalNode) {
    sessions.activate(member) { session in
      session.unasked.append(id)
      session.hurry(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Schedules an empty batch, which is repeated until the member answers.
  mutating func greet(_ member: MemberKey, _ node: inout LocalNode) {
    guard !sessions[member].dialect.isEarlierRelease else { return }
    sessions.activate(member) { session in
      session.dialect.needsGreeting = true
      session.hurry(&node)
    }
    nextDue = min(nextDue, node.clock)
  }

  /// Requires new answers of `members` for all locks that are held or claimed.
  mutating func askAgain(_ members: [MemberKey], _ node: inout LocalNode) {
    for id in sortedLocks where claims[id]?.epoch != 0 { askAgain(members, about: id, &node) }
  }

  mutating func askAgain(_ members: [MemberKey], about id: LockID, _ node: inout LocalNode) {
    // An answer that is already on its way may predate the other side's grant.
    if epoch(of: id) != nil { ignoreEarlierAnswers(about: id, &node) }
    for member in members where claims[id]?.stage(of: member) != .unasked {
      claims[id]?.setStage(.unasked, of: member)
      enqueue(id, for: member, &node)
    }
  }

  /// Goes on without a member that is no longer live.
  mutating func stopWaiting(for member: MemberKey, _ node: inout LocalNode) {
    if sessions[member].mayBeDeaf, !claims.isEmpty { confirm(with: node.livePeers, &node) }
    let locks = sessions[member].removeAll()
    // Members that know it as a holder may have agreed before they suspected it.
    let mayBePaused = !locks.isEmpty && mayMissPausedHolder(node)
    for id in locks where claims[id]?.stage(of: member) != nil {
      if claims[id]?.doubt?.owner == member {
        // Nobody can tell any more whether its claim succeeded.
        concede(id, &node)
      } else if epoch(of: id) == nil, mayBePaused || rivals.mayHold(member, id) {
        // It may have refused this epoch, which must then never be granted.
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
    // Every release answers this one, which tells an earlier release from a silent member.
    if isGreeting, dialect.asksSingly { requests.append(.version) }
    // It goes last, because an earlier release closes a stream that brings a batch.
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
