/// Tracks waits for replication, which end when all live members have a version of this node's
/// state.
struct Spreads: Sendable {
  private(set) var waits: [Spread] = []

  var nextDue: Instant { waits.reduce(.never) { min($0, $1.dueAt) } }

  /// Starts a wait that ends when every live member has `version`, or at `deadline`.
  mutating func begin(
    _ version: Version,
    deadline: Instant,
    _ node: inout LocalNode
  ) -> SpreadTicket {
    let ticket = SpreadTicket(rawValue: node.outbox.takeTicket())
    let waiting = node.livePeers
    guard !node.isSilent, !waiting.isEmpty, waits.count < node.configuration.spreadLimit else {
      node.tell(.spreadFinished(ticket, missing: node.members.identities(of: waiting)))
      return ticket
    }
    waits.append(
      Spread(
        ticket: ticket,
        version: version,
        deadline: deadline,
        waiting: waiting,
        sequence: node.takeSequence(),
        // Give the push of the latest change time to arrive before asking.
        dueAt: min(node.clock.advanced(by: Question.pause), deadline)
      )
    )
    return ticket
  }

  /// Cancels a wait without emitting an event.
  mutating func cancel(_ ticket: SpreadTicket) {
    waits.removeAll { $0.ticket == ticket }
  }

  /// Adds a member that joined or came back up to all pending waits.
  mutating func widen(to key: MemberKey) {
    for index in waits.indices where !waits[index].waiting.contains(key) {
      waits[index].waiting.append(key)
    }
  }

  /// Finishes the waits that are complete or timed out, and returns the requests due for the
  /// others.
  mutating func advance(_ node: inout LocalNode) -> [Question] {
    var questions: [Question] = []
    var index = 0
    while index < waits.count {
      guard waits[index].dueAt <= node.clock else {
        index += 1
        continue
      }
      let isOver = node.clock >= waits[index].deadline
      // Members that are no longer live are removed between rounds; within a round they are
      // skipped.
      if isOver || waits[index].cursor == 0 {
        waits[index].waiting.removeAll { !node.members.isLive($0) }
      }
      if waits[index].waiting.isEmpty || isOver {
        finish(index, &node)
        continue
      }
      questions.append(nextQuestion(index, &node))
      index += 1
    }
    return questions
  }

  /// Returns the version request for the next batch of members that have not confirmed the version.
  private mutating func nextQuestion(_ index: Int, _ node: inout LocalNode) -> Question {
    if node.quirks.act(at: .forgetfulSpread) { waits[index].cursor = 0 }
    var spread = waits[index]
    let end = min(spread.cursor + Question.chunk, spread.waiting.count)
    let asked = Array(spread.waiting[min(spread.cursor, end)..<end])
    if PlantedFault.spreadUnasked.isPlanted { spread.waiting.removeSubrange(..<end) }
    if end < spread.waiting.count {
      spread.cursor = end
      spread.dueAt = node.clock.advanced(by: Question.pause)
    } else {
      spread.cursor = 0
      spread.dueAt = node.clock.advanced(by: spread.pause)
      spread.pause = min(spread.pause * 2, max(node.interval, Spread.firstPause))
    }
    spread.dueAt = min(spread.dueAt, max(spread.deadline, node.clock.advanced(by: 1)))
    waits[index] = spread
    return Question(.version, spread.sequence, asked)
  }

  /// Records that `peer` has `version`, and finishes the waits that needed only this confirmation.
  ///
  /// A reply passes its `sequence`, and counts only for the wait that sent the request. A
  /// confirmation from a digest passes nil, and counts for all waits.
  mutating func end(
    for peer: MemberKey,
    holding version: Version,
    to sequence: SequenceNumber? = nil,
    _ node: inout LocalNode
  ) {
    var index = 0
    while index < waits.count {
      let spread = waits[index]
      guard version >= spread.version, sequence == nil || sequence == spread.sequence,
        let position = spread.waiting.firstIndex(of: peer)
      else {
        index += 1
        continue
      }
      // Removing a member before the cursor shifts the rest down, so the cursor must follow.
      waits[index].waiting.remove(at: position)
      if position < spread.cursor { waits[index].cursor -= 1 }
      if waits[index].cursor >= waits[index].waiting.count { waits[index].cursor = 0 }
      if waits[index].waiting.isEmpty { finish(index, &node) } else { index += 1 }
    }
  }

  /// Finishes all waits with their partial results, because no more replies will arrive.
  mutating func endAll(_ node: inout LocalNode) {
    while !waits.isEmpty { finish(0, &node) }
  }

  private mutating func finish(_ index: Int, _ node: inout LocalNode) {
    let spread = waits.remove(at: index)
    let missing = node.members.identities(of: spread.waiting)
    node.tell(.spreadFinished(spread.ticket, missing: missing))
  }
}

/// A wait until all live members have a version of this node's state.
struct Spread: Sendable {
  let ticket: SpreadTicket
  let version: Version
  let deadline: Instant
  /// The members that have not confirmed the version yet.
  var waiting: [MemberKey]
  let sequence: SequenceNumber
  /// The number of unconfirmed members that have been asked in the current round.
  var cursor = 0
  var dueAt: Instant
  var pause = Self.firstPause

  /// The delay between the first and second round of requests, in nanoseconds.
  static let firstPause: UInt64 = 50_000_000
}
