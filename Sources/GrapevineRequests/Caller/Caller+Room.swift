import GrapevineCore

// Hands messages to the engine, and keeps those in order for which it has no room.
extension Caller {
  /// The messages that compete for the same room; flows never block each other.
  struct Flow: Hashable, Sendable {
    enum Kind: Sendable {
      case broadcast, call, exemptCall, response
    }

    let kind: Kind
    private let topic: NameKey
    private let recipients: [NameKey]

    init(_ entry: Entry) {
      topic = NameKey(name: entry.message.topic)
      recipients = entry.recipients.map(NameKey.init(name:))
      kind =
        switch entry.message.target {
        case .everyone: .broadcast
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
      roomLines[Flow(entry), default: Line()].append(ticket)
      deadlines.set(entry.message.deadline, for: ticket)
      entries[ticket] = entry
      entries[ticket]?.stage = .awaitingRoom(error)
    }
  }

  /// Sends waiting messages, one of each flow in turn, until the engine is full again.
  mutating func sendWaiting(_ engine: inout Engine) {
    var flows = roomLines.sorted { $0.value.first ?? 0 < $1.value.first ?? 0 }.map(\.key)
    while !flows.isEmpty { flows = flows.filter { sendFirst(of: $0, &engine) } }
    mayHaveRoom = false
  }

  mutating func recordTimeout(of entry: Entry) {
    // It is never too late to send a broadcast.
    guard !roomLines.isEmpty, case let flow = Flow(entry), flow.kind != .broadcast else { return }
    roomLines[flow]?.shedder.recordTimeout(after: entry.message.deadline.since(entry.beganAt))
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

  fileprivate func send(through engine: inout Engine, now: Instant) throws(MessageRefusal) -> Call?
  {
    switch message.target {
    case .everyone: try engine.broadcast(message.payload, on: message.topic, now: now)
    case .caller(let call, let response): try engine.respond(response, to: call, now: now)
    case .member, .group, .shard:
      // The engine would report this as `down`, which leaves open whether the request arrived.
      if let holder, engine.status(of: MemberKey(holder))?.state != .alive {
        throw .unknownMember(holder.name)
      }
      return try engine.call(
        message.kind,
        message.payload,
        on: message.topic,
        to: recipients,
        deadline: message.deadline,
        isNested: isExempt,
        context: message.context,
        now: now
      )
    }
    return nil
  }
}

extension MessageRefusal {
  fileprivate var isLackOfRoom: Bool {
    switch self {
    case .full, .queued: true
    case .invalidTopic, .tooLarge, .unknownMember, .inactive: false
    }
  }
}
