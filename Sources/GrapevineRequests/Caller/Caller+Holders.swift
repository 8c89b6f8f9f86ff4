import GrapevineCore

// Takes each question about a key to the holder of its shard, and repeats it only after a refusal.
extension Caller {
  /// The questions for a shard that has no holder, or whose holder has refused them.
  struct HolderLine: Sendable {
    let holder: MemberID?
    var line: Line = Line()
    /// When the holder last answered another question for the shard.
    var answeredAt: Instant = .zero
  }

  /// How long a refused question waits for a sign of room before it tries the same holder again.
  static var retryDelays: ClosedRange<TimeAmount> { .milliseconds(250) ... .seconds(4) }

  /// Sends a message, unless its shard has no holder other than the one that has refused it.
  mutating func route(_ ticket: Int, _ entry: consuming Entry, _ engine: inout Engine) {
    guard let shard = entry.message.shard else { return send(ticket, entry, &engine) }
    let holder = routes.holder(of: shard, engine, now: now)
    if exchange(&entry.holder, with: holder) != holder, holder != nil {
      return send(ticket, entry, &engine)
    }
    guard !isPointlessToWait(for: shard) else {
      return report(ticket, .refused(.inactive(.hasLeft)))
    }
    entry.stage = .awaitingHolder
    holderLines[shard, default: HolderLine(holder: holder)].line.append(ticket)
    let retryAt = holder == nil ? .never : now.advanced(by: entry.retryDelay)
    deadlines.set(min(entry.message.deadline, retryAt), for: ticket)
    entries[ticket] = entry
  }

  /// Routes the questions that were refused, and those whose shards have changed their holders.
  mutating func reroute(_ engine: inout Engine) {
    if routes.version != membersVersion {
      routes.version = membersVersion
      for (shard, waiting) in holderLines.sorted(by: { $0.key.order < $1.key.order }) {
        let hasMoved = routes.holder(of: shard, engine, now: now) != waiting.holder
        guard hasMoved || isPointlessToWait(for: shard) else { continue }
        for ticket in waiting.line.all {
          if let entry = take(ticket) { routeAgain(ticket, entry) }
        }
      }
    }
    guard !unrouted.isEmpty else { return }
    for ticket in exchange(&unrouted, with: []).sorted() {
      guard let entry = take(ticket) else { continue }
      if now < entry.message.deadline {
        route(ticket, entry, &engine)
      } else {
        giveUp(ticket, entry)
      }
    }
  }

  mutating func routeAgain(_ ticket: Int, _ entry: consuming Entry) {
    entry.stage = .unrouted
    entries[ticket] = entry
    unrouted.append(ticket)
  }

  mutating func handleReply(_ reply: ClusterMessage, to ticket: Int, from shard: ShardID) {
    switch ShardReply(reply.payload) {
    case .answer(let body):
      let answer = ClusterMessage(sender: reply.sender, topic: reply.topic, payload: body)
      report(ticket, .answered(answer))
    case .refusal(let reason):
      return report(ticket, .notHandled("\(reply.sender) refused, because \(reason)"))
    case nil: return report(ticket, .failed(ClusterMessage.Failure(reply.sender, .invalidAnswer)))
    }
    guard !holderLines.isEmpty else { return }
    holderLines[shard]?.answeredAt = now
    // The answer has made room for one question. A second one finds out whether there is more.
    for _ in 0..<2 {
      guard let next = holderLines[shard]?.line.first, var entry = take(next) else { return }
      entry.holder = nil
      routeAgain(next, entry)
    }
  }

  mutating func handleFailure(
    _ failure: ClusterMessage.Failure,
    of ticket: Int,
    _ entry: consuming Entry
  ) {
    guard !CallResult.failed(failure).mayHaveBeenHandled || Mutation.serviceRepeatsCalls.isEnabled
    else { return report(ticket, .failed(failure)) }
    entry.isHolderBusy = failure.reason == .busy
    routeAgain(ticket, entry)
  }

  /// Handles the timer of a question that waits for a holder.
  mutating func retry(_ ticket: Int, _ entry: consuming Entry, _ engine: inout Engine) {
    let answeredAt = entry.message.shard.flatMap { holderLines[$0]?.answeredAt } ?? .zero
    let dueAt = min(answeredAt.advanced(by: entry.retryDelay), entry.message.deadline)
    // While answers come, they move the line.
    guard now >= dueAt else { return deadlines.set(dueAt, for: ticket) }
    take(ticket)
    guard now < entry.message.deadline else { return giveUp(ticket, entry) }
    entry.retryDelay = min(2 * entry.retryDelay, Self.retryDelays.upperBound)
    send(ticket, entry, &engine)
  }

  private mutating func giveUp(_ ticket: Int, _ entry: Entry) {
    guard let shard = entry.message.shard else { return }
    let verb = entry.isHolderBusy ? "has too many open requests for" : "gave up"
    let reason = entry.holder.map { "\($0) \(verb) \(shard.name)" }
    report(ticket, .notHandled(reason ?? routes.vacancyReason(of: shard)))
  }

  /// A leaving node waits for its calls, which is in vain if all servers are stopping too.
  private func isPointlessToWait(for shard: ShardID) -> Bool {
    phase == .left || phase == .leaving && !routes.hasStayingServer(for: shard)
  }
}
