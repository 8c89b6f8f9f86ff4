package import GrapevineCore

// MARK: Inputs from handlers

extension Server {
  /// How long after its caller's timeout a handler counts as stuck, at the least.
  package static var stuckThreshold: TimeAmount { .seconds(1) }
  /// A handler that takes less has answered from memory, and says nothing about a queue.
  private static var memoryTime: TimeAmount { .milliseconds(1) }

  /// Ends a request; `time` is how long the handler's own code took, without waits for a thread.
  package mutating func handleEnd(of number: Int, time: TimeAmount, hasThrown: Bool, now: Instant) {
    withInput(now) { server in
      guard let request = server.requests[number] else { return }
      let now = server.now
      if now >= request.job.call.deadline { server.recordTimeout(of: request) }
      server.pool?.recordEnd(of: request, hasTimedOut: false, now: now)
      server.window.recordEnd(of: request, hasWaiters: !server.queue.isEmpty, now: now)
      if request.isWorking, time >= Self.memoryTime, case let run = request.run(until: now) {
        if now < request.job.call.deadline { server.evidence.recordReturn(run, now: now) }
        if request.hasTimedOut { server.lastLateRun = request.startedAt..<now }
        if Mutation.serviceShedsSlowCalls.isEnabled, !run.isQuick {
          server.limit(to: 1, after: run)
        }
      }
      server.remove(request.job)
      // The handler may have changed the storage, but not the memory.
      server.leaveShard(request, isHalfDone: request.isCancelled && hasThrown)
    }
  }

  /// Counts the calls that a handler waits for; meanwhile, others may work in its place.
  package mutating func changeCallCount(of number: Int, by difference: Int, now: Instant) {
    withInput(now) { $0.change(number) { $0.callCount += difference } }
  }

  /// Records that a handler changes nothing, and only waits.
  package mutating func markOnlyWaiting(_ job: Job, now: Instant) {
    withInput(now) { server in
      server.change(job.number) { $0.access = .waits }
      server.endTurn(job)
      guard let request = server.requests[job.number] else { return }
      server.pool?.recordEnd(of: request, hasTimedOut: false, now: server.now)
      server.checkHandler(request)
    }
  }

  /// Lets a handler run on without being awaited or cancelled.
  package mutating func abandon(_ number: Int, now: Instant) {
    withInput(now) { server in
      server.change(number) { $0.isAbandoned = true }
      if server.isInShard(number) { server.limitWait(for: number) }
    }
  }

  /// Returns whether the caller still waits for a handler's answer.
  package func isAwaited(_ number: Int) -> Bool {
    requests[number].map { !$0.hasTimedOut && !$0.isAbandoned } ?? false
  }
}

// MARK: Starting and cancelling

extension Server {
  mutating func start(_ job: Job) {
    pool?.recordStart(of: job, concurrency: counts.working, now: now)
    if rules.runLimit == nil {
      let hasWaiters = !queue.isEmpty
      let isAlone = counts.working == 0 && !hasWaiters
      window.recordStart(of: job, isAlone: isAlone, hasWaiters: hasWaiters, now: now)
    }
    change(job.number) { [now, working = counts.working] in
      ($0.stage, $0.startedAt, $0.concurrency) = (.running, now, working)
      $0.isInShard = job.request != nil
    }
    var deadline = job.call.deadline
    if let request = job.request, let move = gates[request.shard].move {
      gates[request.shard].move?.add(request, isSlow: false, 1)
      deadline = min(deadline, move.deadline, move.slowTime(ofHandlerSince: now))
    }
    deadlines.set(deadline, for: job.number)
    actions.append(.start(job))
  }

  mutating func cancel(_ number: Int) {
    guard let request = requests[number], !request.isCancelled, !request.isAbandoned else { return }
    change(number) { $0.isCancelled = true }
    actions.append(.cancel(number))
  }

  /// Applies a handler's deadlines that have passed, and schedules the next one.
  mutating func checkHandler(_ request: OpenRequest) {
    let (number, deadline) = (request.job.number, request.job.call.deadline)
    let (evictedAt, slowAt) = (evictionTime(of: request), slowTime(of: request))
    let refusedAt = request.awaitsReaders ? Self.refusalTime(of: request.job) : .never
    if now >= refusedAt { resume(request.job, refusal: turnRefusal(for: request.job)) }
    if now >= deadline {
      recordTimeout(of: request)
      if rules.overtime == .zero || request.access != .writes { cancel(number) }
    }
    // A handler that only waits can go on waiting at the next holder.
    if request.onlyWaits, evictedAt < .never { cancel(number) }
    if now >= slowAt { markSlow(request) }
    if now >= evictedAt {
      cancel(number)
      leaveShard(requests[number] ?? request, isHalfDone: true)
    }
    let stuckAt = stuckTime(of: requests[number] ?? request)
    if now >= stuckAt {
      cancel(number)
      change(number) { $0.isAbandoned = true }
      actions.append(.reportStuck(count: counts.abandoned))
    }
    let times = [deadline, evictedAt, slowAt, refusedAt, stuckAt]
    deadlines.set(times.filter { $0 > now }.min() ?? .never, for: number)
  }

  private mutating func recordTimeout(of request: OpenRequest) {
    guard !request.hasTimedOut else { return }
    change(request.job.number) { $0.hasTimedOut = true }
    guard !request.onlyWaits else { return }
    recordTimeout(of: request.job, in: .awaitingTurn)
    recordTimeout(of: request.job, in: .awaitingRoom)
    pool?.recordEnd(of: request, hasTimedOut: true, now: now)
    window.recordEnd(of: request, hasWaiters: false, now: now)
    guard request.isWorking, pool == nil else { return }
    let (run, places) = (request.run(until: now), rules.shardCount == nil ? runLimit : nil)
    if let count = evidence.recordTimeout(run, places: places, now: now) {
      limit(to: count, after: run)
    }
  }

  private mutating func limit(to count: Int, after run: HandlerRun) {
    guard shedsLoad else { return }
    (pool, evidence) = (PoolLimit(count: count, timeout: run.timeout, now: now), PoolEvidence())
  }

  private func stuckTime(of request: OpenRequest) -> Instant {
    guard !request.isAbandoned else { return .never }
    var start = request.job.call.deadline
    guard !request.isCancelled else { return start.advanced(by: Self.stuckThreshold) }
    let overtime = max(rules.overtime, Self.stuckThreshold)
    // While handlers of its age still return, this one is only waiting its turn behind them.
    if let run = lastLateRun, run.lowerBound < request.startedAt.advanced(by: overtime) {
      start = max(start, run.upperBound)
    }
    return start.advanced(by: overtime)
  }
}
