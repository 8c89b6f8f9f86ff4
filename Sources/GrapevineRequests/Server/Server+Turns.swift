package import GrapevineCore

/// The requests of one key, in a service that runs them one at a time.
///
/// Only a handler can tell that its request only reads. So each request takes the turn, and a
/// reader then passes it on at once.
struct KeyTurn: Sendable {
  /// The request that has the turn, after those that have lent it to their own calls.
  var holders: [Job] = []
  var readers: Set<CallID> = []
  var line: Line = Line()
  /// The requests in the line that handlers have made, which may borrow the turn.
  var nested: Line = Line()

  var isUnused: Bool { holders.isEmpty && readers.isEmpty && line.isEmpty }

  /// Returns whether a request must wait for readers, other than those that wait for it.
  func hasReaders(before job: Job) -> Bool { readers.contains { !job.callers.contains($0) } }
}

// MARK: Inputs from handlers

extension Server {
  /// Records that a handler changes nothing, so that other readers of its key may run beside it.
  package mutating func markOnlyReading(_ job: Job, now: Instant) {
    withInput(now) { server in
      server.change(job.number) { $0.access = .reads }
      guard let key = job.request?.keyHash, server.removeHolder(job, of: key) else { return }
      server.turns[key]?.readers.insert(job.call.id)
      server.passTurn(of: key)
    }
  }

  /// Returns whether a handler that may write must call ``awaitReaders(_:now:)`` first.
  package func hasReaders(before job: Job) -> Bool {
    job.request.flatMap { turns[$0.keyHash]?.hasReaders(before: job) } == true
  }

  /// Holds a handler back until the action `resume`.
  package mutating func awaitReaders(_ job: Job, now: Instant) {
    withInput(now) { server in
      server.change(job.number) { $0.awaitsReaders = true }
      if let key = job.request?.keyHash { server.passTurn(of: key) }
      if let request = server.requests[job.number] { server.checkHandler(request) }
    }
  }
}

// MARK: Turns

extension Server {
  /// Gives a request its key's turn, or holds it back and returns false.
  mutating func takeTurn(_ job: Job) -> Bool {
    guard rules.ordersKeys, let key = job.request?.keyHash else { return true }
    guard turns[key].map({ admits(job, to: $0) }) != false || Mutation.serviceIgnoresTurns.isEnabled
    else {
      hold(job, as: .awaitingTurn)
      return false
    }
    turns[key, default: KeyTurn()].holders.append(job)
    return true
  }

  /// Passes the key's turn on, if the request has it or is one of its readers.
  mutating func endTurn(_ job: Job) {
    guard rules.ordersKeys, let key = job.request?.keyHash,
      removeHolder(job, of: key) || turns[key]?.readers.remove(job.call.id) != nil
    else { return }
    passTurn(of: key)
  }

  /// Returns the response to a request that has run out of time while it waited for its key.
  func turnRefusal(for job: Job) -> CallResponse {
    guard let key = job.request?.keyHash, let turn = turns[key] else { return .noListener }
    var (cause, isOverload): (String, Bool) = ("earlier requests", true)
    let holder = turn.holders.last.flatMap { requests[$0.number] }
    if holder?.awaitsReaders == true {
      (cause, isOverload) = ("requests that only read", false)
    } else if let holder, holder.stage == .running {
      let time = now.since(holder.startedAt)
      cause = "a request from \(holder.job.call.message.sender.name) that has run for "
      cause += "\(time.wholeMilliseconds) ms\(holder.callCount > 0 ? ", and awaits a call" : "")"
      isOverload = time < job.call.timeout.half
    }
    let cycle = "if handlers that ask keys wait for each other in a cycle, break it; otherwise, "
    var response = ShardReply.refusal(
      "the request waited for its key behind \(cause), with \(turn.line.count) more in line: "
        + (job.callers.isEmpty ? "" : cycle)
        + "in the server's `RequestHandling`, mark long polls with `onlyWaits` and reads with "
        + "`onlyReads`, or pass `ordersKeys: false`"
    ).response
    response.isOverload = isOverload
    return response
  }

  mutating func resume(_ job: Job, refusal: CallResponse? = nil) {
    change(job.number) { $0.awaitsReaders = false }
    actions.append(.resume(job.number, refusal: refusal))
  }

  private mutating func removeHolder(_ job: Job, of key: UInt64) -> Bool {
    guard let turn = turns.index(forKey: key),
      let index = turns.values[turn].holders.firstIndex(where: { $0 === job })
    else { return false }
    turns.values[turn].holders.remove(at: index)
    return true
  }

  private mutating func passTurn(of key: UInt64) {
    if let index = turns.index(forKey: key), turns.values[index].isUnused {
      return _ = turns.remove(at: index)
    }
    if let job = turns[key]?.holders.last, requests[job.number]?.awaitsReaders == true,
      !hasReaders(before: job)
    {
      resume(job)
    }
    while let next = turns[key].flatMap(successor) {
      let isWorthIt = turns[key]?.line.shedder.admits(next.call, now: now) == true || !shedsLoad
      leaveLine(next)
      if !isWorthIt {
        refuse(next, turnRefusal(for: next))
      } else if passGate(next) {
        turns[key]?.holders.append(next)
        return hold(next, as: .awaitingRoom)
      }
    }
    if turns[key]?.isUnused == true { turns[key] = nil }
  }

  private func admits(_ job: Job, to turn: KeyTurn) -> Bool {
    guard let holder = turn.holders.last else { return true }
    // A holder that waits for a reader also waits for that reader's calls.
    return job.callers.contains(holder.call.id)
      || requests[holder.number]?.awaitsReaders == true && job.callers.intersects(turn.readers)
  }

  private func successor(in turn: KeyTurn) -> Job? {
    guard !turn.holders.isEmpty else { return turn.line.first.flatMap { requests[$0]?.job } }
    return turn.nested.all.lazy.compactMap { requests[$0]?.job }.first { admits($0, to: turn) }
  }
}
