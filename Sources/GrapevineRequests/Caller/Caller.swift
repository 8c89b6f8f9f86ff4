package import GrapevineCore

/// The state machine that takes a node's outgoing messages to their results.
///
/// It has no task, clock or mutex, and sends through the engine that an input lends it. After each
/// input, the driver calls ``takeActions()``. It calls ``advance(_:now:)`` if ``hasWork`` is true,
/// at ``nextDeadline``, and after a change of the members while ``isWaiting`` is true.
///
/// A message may wait for its shard's holder (`+Holders`), and for room in the engine (`+Room`).
package struct Caller: Sendable {
  package enum Phase: Sendable {
    case active
    /// The node finishes its calls, but begins none.
    case leaving
    case left
  }

  struct Entry: Sendable {
    enum Stage: Sendable {
      /// The next `advance` decides where the message goes.
      case unrouted
      case awaitingHolder
      case awaitingRoom(MessageRefusal)
      /// The engine waits for so many outcomes.
      case open(CallID, missingCount: Int)
    }

    let message: Outgoing
    let beganAt: Instant
    var stage: Stage = .unrouted
    /// The holder that the message goes to, or that has refused it.
    var holder: MemberID?
    var isHolderBusy: Bool = false
    var retryDelay: TimeAmount = Caller.retryDelays.lowerBound
  }

  package var phase: Phase = .active
  /// A number that the driver changes whenever the members or their announcements change.
  package var membersVersion: UInt64 = 0
  var entries: [Int: Entry] = [:]
  var routes: ShardRoutes = ShardRoutes()
  var holderLines: [ShardID: HolderLine] = [:]
  var unrouted: [Int] = []
  var roomLines: [Flow: Line] = [:]
  var turns: FlowTurns = FlowTurns()
  var mayHaveRoom: Bool = false
  var deadlines: Deadlines = Deadlines()
  var now: Instant = .zero
  private var tickets: [CallID: Int] = [:]
  private var actions: [CallerAction] = []

  package init() {}
}

// MARK: Inputs

extension Caller {
  /// Sends a message now or later; `ticket` must be new, and higher for later messages.
  package mutating func submit(
    _ message: Outgoing,
    as ticket: Int,
    _ engine: inout Engine,
    now: Instant
  ) {
    self.now = now
    let entry = Entry(message: message, beganAt: now)
    guard phase == .active || Flow(entry).kind == .response else {
      return report(ticket, .refused(.inactive(.hasLeft)))
    }
    reroute(&engine)
    route(ticket, entry, &engine)
  }

  /// Handles a recipient's response or failure.
  package mutating func handle(
    _ outcome: Result<ClusterMessage, ClusterMessage.Failure>,
    of id: CallID,
    now: Instant
  ) {
    self.now = now
    guard let ticket = tickets.removeValue(forKey: id),
      var entry = entries.removeValue(forKey: ticket)
    else { return }
    if case .open(_, let count) = entry.stage, count > 1 {
      entry.stage = .open(id, missingCount: count - 1)
      (tickets[id], entries[ticket]) = (ticket, entry)
    }
    if case .failure(let failure) = outcome, failure.reason == .timedOut {
      recordTimeout(of: entry)
    }
    switch (outcome, entry.message.shard) {
    case (.success(let answer), nil): report(ticket, .answered(answer))
    case (.failure(let failure), nil): report(ticket, .failed(failure))
    case (.success(let reply), let shard?): handleReply(reply, to: ticket, from: shard)
    case (.failure(let failure), _?): handleFailure(failure, of: ticket, entry)
    }
  }

  /// Handles the engine's report that its queues may have room again.
  package mutating func handleProgress() { mayHaveRoom = !roomLines.isEmpty }

  /// Sends what can go now, and runs the timers that are due.
  package mutating func advance(_ engine: inout Engine, now: Instant) {
    self.now = now
    reroute(&engine)
    while let ticket = deadlines.popDue(at: now) {
      guard let entry = entries[ticket] else { continue }
      if case .awaitingRoom(let refusal) = entry.stage {
        recordTimeout(of: entry)
        take(ticket)
        report(ticket, .refused(refusal))
      } else {
        retry(ticket, entry, &engine)
      }
    }
    if mayHaveRoom { sendWaiting(&engine) }
  }

  /// Forgets a message, and returns whether it may have been sent.
  ///
  /// A question to a group still reaches its recipients, since its asker may only have seen enough.
  @discardableResult
  package mutating func cancel(_ ticket: Int, _ engine: inout Engine) -> Bool {
    guard let entry = take(ticket) else { return true }
    guard case .open(let id, _) = entry.stage else { return false }
    switch entry.message.target {
    case .member, .shard: engine.withdrawCall(id)
    case .group, .everyone, .caller: break
    }
    engine.cancelCall(id)
    return true
  }

  /// Ends all messages, because the node has stopped.
  package mutating func end() {
    for ticket in entries.map(\.key).sorted() {
      let wasSent = if case .open = take(ticket)?.stage { true } else { false }
      report(ticket, .cancelled(wasSent: wasSent))
    }
  }
}

// MARK: Outputs

extension Caller {
  package mutating func takeActions() -> [CallerAction] { exchange(&actions, with: []) }

  package var hasWork: Bool { mayHaveRoom || !unrouted.isEmpty }
  package var nextDeadline: Instant { deadlines.next }
  /// The number of messages that the engine hasn't taken yet.
  package var waitingCount: Int { entries.count - tickets.count }
  package var isWaiting: Bool { waitingCount > 0 }
  package var isIdle: Bool { entries.isEmpty }
  /// Whether any call waits for a response.
  package var isCalling: Bool { !tickets.isEmpty }
}

// MARK: Bookkeeping

extension Caller {
  mutating func report(_ ticket: Int, _ result: CallResult) {
    actions.append(.report(ticket: ticket, result))
  }

  /// Removes a message from all tables and lines.
  @discardableResult
  mutating func take(_ ticket: Int) -> Entry? {
    guard let entry = entries.removeValue(forKey: ticket) else { return nil }
    deadlines.set(.never, for: ticket)
    switch entry.stage {
    case .unrouted: break
    case .open(let id, _): tickets[id] = nil
    case .awaitingHolder:
      guard let shard = entry.message.shard else { break }
      holderLines[shard]?.line.remove(ticket)
      if holderLines[shard]?.line.isEmpty == true { holderLines[shard] = nil }
    case .awaitingRoom:
      let flow = Flow(entry)
      // The next message may be smaller.
      if roomLines[flow]?.first == ticket { mayHaveRoom = true }
      roomLines[flow]?.remove(ticket)
      if roomLines[flow]?.isEmpty == true { roomLines[flow] = nil }
    }
    return entry
  }

  /// Records that the engine has taken a message.
  mutating func recordSent(_ ticket: Int, _ entry: consuming Entry, as call: Entry.Call?) {
    switch entry.message.target {
    case .caller: report(ticket, .sent(to: []))
    case .everyone, .group:
      actions.append(.count(topic: entry.message.topic))
      report(ticket, .sent(to: call?.members ?? []))
    case .member, .shard: actions.append(.count(topic: entry.message.topic))
    }
    guard let call, !call.members.isEmpty else { return }
    entry.stage = .open(call.id, missingCount: call.members.count)
    tickets[call.id] = ticket
    entries[ticket] = entry
  }
}
