import GrapevineCore

// Hands messages to the engine, and keeps those in order for which it has no room.
extension Caller {
  /// The messages that compete for the same room; flows never block each other.
  struct Flow: Hashable, Sendable {
    enum Kind: Sendable {
      case broadcast, exemptBroadcast, call, exemptCall, response
    }

    let kind: Kind
    private let topic: NameKey
    private let recipients: [NameKey]

    init(_ entry: Entry) {
      topic = NameKey(name: entry.message.topic)
      recipients = entry.recipients.map(NameKey.init(name:))
      kind =
        switch entry.message.target {
        case .everyone: entry.message.heedsReceivers ? .broadcast : .exemptBroadcast
        case .caller: .response
        case .member, .group, .shard: entry.isExempt ? .exemptCall : .call
        }
    }
  }

  mutating func send(_ ticket: Int, _ entry: Entry, _ engine: inout Engine) {
    do throws(MessageRefusal) {
      guard roomLines.isEmpty || roomLines[Flow(entry)] == nil else { throw .queued }
      let call = try entry.send(through: &engine, now: now)
      recordSent(ticket, entry, as: call)
    } catch {
      guard error.isLackOfRoom, entry.message.waitsForRoom, now < entry.message.deadline else {
        return handleRefusal(error, of: ticket, entry)
      }
      let flow = Flow(entry)
      if roomLines[flow] == nil { turns.add(flow) }
      roomLines[flow, default: Line()].append(ticket)
      deadlines.set(entry.message.deadline, for: ticket)
      entries[ticket] = entry
      entries[ticket]?.stage = .awaitingRoom(error)
    }
  }

  /// Sends waiting messages, one of each flow in turn, until the engine is full again.
  mutating func sendWaiting(_ engine: inout Engine) {
    var blocked: [Flow] = []
    while let flow = turns.next(withCalls: !engine.isAtCallLimit) {
      let hasMoved = sendFirst(of: flow, &engine)
      guard roomLines[flow] != nil else { continue }
      if hasMoved { turns.add(flow) } else { blocked.append(flow) }
    }
    for flow in blocked { turns.add(flow) }
    if roomLines.isEmpty { turns = FlowTurns() } else { engine.awaitProgress() }
    mayHaveRoom = false
  }

  mutating func recordTimeout(of entry: Entry) {
    // It is never too late to send a broadcast.
    if case .everyone = entry.message.target { return }
    guard !roomLines.isEmpty else { return }
    roomLines[Flow(entry)]?.shedder.recordTimeout(
      after: entry.message.deadline.since(entry.beganAt)
    )
  }

  /// Returns whether a message has left the flow's line.
  private mutating func sendFirst(of flow: Flow, _ engine: inout Engine) -> Bool {
    guard let ticket = roomLines[flow]?.first, let entry = entries[ticket],
      case .awaitingRoom(let refusal) = entry.stage
    else { return false }
    let (start, end) = (entry.beganAt, entry.message.deadline)
    guard roomLines[flow]?.shedder.admits(queuedAt: start, deadline: end, now: now) == true else {
      take(ticket)
      report(ticket, .refused(refusal))
      return true
    }
    do {
      let call = try entry.send(through: &engine, now: now)
      take(ticket)
      recordSent(ticket, entry, as: call)
    } catch {
      entries[ticket]?.stage = .awaitingRoom(error)
      guard !error.isLackOfRoom else { return false }
      take(ticket)
      handleRefusal(error, of: ticket, entry)
    }
    return true
  }

  private mutating func handleRefusal(_ refusal: MessageRefusal, of ticket: Int, _ entry: Entry) {
    if case .unknownMember = refusal, entry.holder != nil {
      routeAgain(ticket, entry)
    } else {
      report(ticket, .refused(refusal))
    }
  }
}

extension Caller.Entry {
  typealias Call = (id: CallID, members: [MemberID])

  /// Whether `callLimit` doesn't apply.
  ///
  /// A holder limits the requests for each key. Under `callLimit`, one stuck key would block all.
  fileprivate var isExempt: Bool { message.isNested || holder != nil }

  fileprivate var recipients: [String] {
    switch message.target {
    case .everyone: []
    case .member(let name): [name]
    case .group(let names): names
    case .shard: holder.map { [$0.name] } ?? []
    case .caller(let call, _): [call.message.sender.name]
    }
  }

  private var envelopeSize: Int {
    if case .shard = message.target { ShardRequest.envelopeSize(of: message.payload) } else { 0 }
  }

  fileprivate func send(through engine: inout Engine, now: Instant) throws(MessageRefusal) -> Call?
  {
    switch message.target {
    case .everyone:
      try MessageRefusal.check(topic: message.topic, payloadSize: message.payload.count)
      try engine.checkAudience(on: message.topic, heedsReceivers: message.heedsReceivers, now: now)
      try engine.broadcast(message.payload, on: message.topic, now: now)
    case .caller(let call, let response): try engine.respond(response, to: call, now: now)
    case .member, .group, .shard:
      // The engine would report this as `down`, which leaves open whether the request arrived.
      if let holder, engine.status(of: MemberKey(holder))?.state != .alive {
        throw .unknownMember(holder.name)
      }
      do throws(MessageRefusal) {
        return try engine.call(
          message.kind,
          message.payload,
          on: message.topic,
          to: recipients,
          deadline: message.deadline,
          isNested: isExempt,
          context: message.context,
          envelopeSize: envelopeSize,
          now: now
        )
      } catch {
        // The seeds may still bring that member.
        if case .unknownMember = error, holder == nil { try engine.checkMembers() }
        throw error
      }
    }
    return nil
  }
}

extension MessageRefusal {
  fileprivate var isLackOfRoom: Bool {
    switch self {
    case .full, .queued, .unread, .alone: true
    case .invalidTopic, .tooLarge, .unknownMember, .inactive: false
    }
  }
}
