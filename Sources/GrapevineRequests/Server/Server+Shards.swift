package import GrapevineCore

// MARK: The life of a shard

extension Server {
  /// The shortest and the longest time between two attempts to load a shard.
  private static var retryDelays: ClosedRange<TimeAmount> { .milliseconds(100) ... .seconds(5) }

  /// Handles a new lock, after the work under the shard's previous lock has ended.
  package mutating func handleGrant(ofShard shard: Int) {
    gates[shard] = ShardGate(hasLock: true, failure: gates[shard].failure, line: gates[shard].line)
  }

  /// Returns how long the next load must wait.
  package func loadDelay(ofShard shard: Int) -> TimeAmount { gates[shard].failure?.delay ?? .zero }

  /// Records why a load has failed; nil forgets the failures, when the shard goes elsewhere.
  package mutating func setLoadFailure(_ reason: String?, ofShard shard: Int) {
    let (shortest, longest) = (Self.retryDelays.lowerBound, Self.retryDelays.upperBound)
    let delay = min(max(2 * loadDelay(ofShard: shard), shortest), longest)
    gates[shard].failure = reason.map { ($0, delay) }
  }

  package mutating func handleLoaded(shard: Int, now: Instant) {
    withInput(now) { server in
      (server.gates[shard].isLoaded, server.gates[shard].failure) = (true, nil)
      server.admitWaiting(atShard: shard)
    }
  }

  /// Lets a loaded shard's handlers finish; the action `unload` follows before `end`.
  package mutating func drain(shard: Int, until end: Instant, now: Instant) {
    withInput(now) { server in
      var move = ShardMove(until: end, now: server.now)
      for open in server.handlers(inShard: shard) {
        guard let request = open.job.request else { continue }
        move.add(request, isSlow: true, 1)
        server.change(open.job.number) { $0.isSlow = true }
        server.deadlines.set(now, for: open.job.number)
      }
      server.gates[shard].move = move
      server.unloadIfDrained(shard)
    }
  }

  /// Handles the end of a shard's lock, planned or not.
  package mutating func handleLockEnd(ofShard shard: Int, now: Instant) {
    withInput(now) { server in
      server.gates[shard].hasLock = false
      guard server.shares.hasRequests(inShard: shard) else { return }
      server.sendAway { $0.request?.shard == shard }
      for request in server.handlers(inShard: shard) {
        server.cancel(request.job.number)
        server.limitWait(for: request.job.number)
      }
    }
  }

  package mutating func changeUnloadCallCount(ofShard shard: Int, by difference: Int) {
    gates[shard].unloadCallCount = max(0, gates[shard].unloadCallCount + difference)
  }

  /// Returns false if a handler that changes the shard was cut off halfway.
  package func isIntact(shard: Int) -> Bool { gates[shard].outdatedKeys.isEmpty }

  /// Returns false if the shard may have been saved or moved without a handler's changes.
  package func isInShard(_ number: Int) -> Bool { requests[number]?.isInShard == true }
}

// MARK: Requests

extension Server {
  private struct MissingKey: Error, CustomStringConvertible {
    let topic: String

    var description: String { "“\(topic)” is a sharded service: ask with a key" }
  }

  /// Returns the response to a request that this server can't handle.
  func objection(to request: ShardRequest?, on topic: String) -> CallResponse? {
    guard let count = rules.shardCount else { return nil }
    guard let request else { return .failure(MissingKey(topic: topic)) }
    guard request.shardCount == count else {
      let reason = "it has \(count) shards, and the caller \(request.shardCount)"
      return ShardReply.refusal(reason).response
    }
    guard gates[request.shard].hasLock else { return .noListener }
    guard request.depth == ShardRequest.unloadDepth, gates[request.shard].unloadCallCount > 0
    else { return nil }
    let name = ShardRequest.name(ofShard: request.shard, in: topic)
    let reason = "\(name) is being unloaded, and may be waiting for this request"
    return ShardReply.refusal(reason).response
  }

  /// Returns whether a request's shard admits it, and otherwise holds it back.
  mutating func passGate(_ job: Job) -> Bool {
    guard let request = job.request, !gates[request.shard].admits(request, now: now) else {
      return true
    }
    hold(job, as: .awaitingShard)
    return false
  }

  /// Stops counting a handler in its shard, because it has ended or the move has given up on it.
  mutating func leaveShard(_ open: OpenRequest, isHalfDone: Bool) {
    guard open.isInShard, let request = open.job.request else { return }
    let shard = request.shard
    change(open.job.number) { $0.isInShard = false }
    if isHalfDone, open.access == .writes {
      gates[shard].outdatedKeys.insert(request.keyHash)
      if gates[shard].move == nil, gates[shard].hasLock { actions.append(.reload(shard: shard)) }
    }
    guard let slowCount = gates[shard].move?.slowKeys.count else { return endTurn(open.job) }
    gates[shard].move?.add(request, isSlow: open.isSlow, -1)
    gates[shard].move?.recordRun(since: open.startedAt, now: now)
    unloadIfDrained(shard)
    endTurn(open.job)
    if gates[shard].move?.slowKeys.count != slowCount { admitWaiting(atShard: shard) }
  }

  /// Returns when a move of the handler's shard stops waiting for it.
  func evictionTime(of open: OpenRequest) -> Instant {
    guard open.isInShard, let move = open.job.request.flatMap({ gates[$0.shard].move }) else {
      return .never
    }
    let pollEnd = open.onlyWaits ? open.job.call.deadline.advanced(by: Self.stuckThreshold) : .never
    return min(move.deadline, open.waitEndsAt, pollEnd)
  }

  /// Has a move give a handler up in time for `unload`, even without a drain period.
  mutating func limitWait(for number: Int) {
    let end = now.advanced(by: rules.overtime - rules.overtime.eighth)
    change(number) { $0.waitEndsAt = min($0.waitEndsAt, end) }
    deadlines.set(now, for: number)
  }

  /// Returns when a handler that began during a move stops holding up its shard's other keys.
  func slowTime(of open: OpenRequest) -> Instant {
    guard open.isInShard, !open.isSlow, let shard = open.job.request?.shard else { return .never }
    return gates[shard].move?.slowTime(ofHandlerSince: open.startedAt) ?? .never
  }

  mutating func markSlow(_ open: OpenRequest) {
    guard let request = open.job.request else { return }
    change(open.job.number) { $0.isSlow = true }
    gates[request.shard].move?.add(request, isSlow: false, -1)
    gates[request.shard].move?.add(request, isSlow: true, 1)
    admitWaiting(atShard: request.shard)
  }

  private mutating func admitWaiting(atShard shard: Int) {
    for number in gates[shard].line.all.sorted() {
      guard let job = requests[number]?.job, let request = job.request,
        gates[shard].admits(request, now: now)
      else { continue }
      leaveLine(job)
      admit(job)
    }
  }

  private mutating func unloadIfDrained(_ shard: Int) {
    guard gates[shard].isLoaded, gates[shard].move?.isDone == true else { return }
    gates[shard].isLoaded = false
    actions.append(.unload(shard: shard))
  }

  private func handlers(inShard shard: Int) -> [OpenRequest] {
    guard shares.hasRequests(inShard: shard) else { return [] }
    return requests { $0.isInShard && $0.job.request?.shard == shard }
  }
}
