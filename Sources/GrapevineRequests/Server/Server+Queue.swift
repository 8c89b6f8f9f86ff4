import GrapevineCore

// Moves waiting requests toward their handlers. None is refused until calls time out.
extension Server {
  /// Returns when a waiting request is refused, a little before its deadline.
  ///
  /// The refusal then reaches the caller in time, who learns that it is safe to ask again.
  static func refusalTime(of job: Job) -> Instant {
    job.call.deadline - min(job.call.timeout.eighth, .milliseconds(250))
  }

  /// Takes a request as far as it can go.
  mutating func admit(_ job: Job) {
    guard passGate(job), takeTurn(job) else { return }
    if queue.isEmpty, hasRoomToRun { start(job) } else { hold(job, as: .awaitingRoom) }
  }

  mutating func startQueued() {
    while !queue.isEmpty, hasRoomToRun, var job = queue.first.flatMap({ requests[$0]?.job }) {
      let isWorthIt =
        queue.shedder.admits(job.call, now: now) && pool?.admits(job.call, now: now) != false
        || !shedsLoad
      if isWorthIt, expiredTimeout > .zero, let newest = queue.last.flatMap({ requests[$0]?.job }),
        wouldExpire(newest)
      {
        job = newest
      }
      leaveLine(job)
      if !isWorthIt || now >= job.call.deadline {
        pool?.recordRefusal(now: now)
        shed(job)
        endTurn(job)
      } else if passGate(job) {
        start(job)
      } else {
        endTurn(job)
      }
    }
    if queue.isEmpty { expiredTimeout = .zero }
  }

  /// Puts a request into the line for a stage.
  mutating func hold(_ job: Job, as stage: OpenRequest.Stage) {
    change(job.number) { $0.stage = stage }
    changeLine(stage, of: job) { $0.append(job.number) }
    let hasMargin =
      stage != .awaitingRoom || pool != nil || wouldExpire(job)
    deadlines.set(hasMargin ? Self.refusalTime(of: job) : job.call.deadline, for: job.number)
  }

  mutating func leaveLine(_ job: Job) {
    var stage = OpenRequest.Stage.moving
    change(job.number) { swap(&stage, &$0.stage) }
    changeLine(stage, of: job) { $0.remove(job.number) }
  }

  /// Refuses a request that has run out of time in a line.
  mutating func expire(_ open: OpenRequest) {
    let job = open.job
    recordTimeout(of: job, in: open.stage)
    leaveLine(job)
    if open.stage == .awaitingRoom {
      expiredTimeout = max(expiredTimeout, job.call.timeout)
      pool?.recordRefusal(now: now)
    }
    if open.stage == .awaitingShard, let shard = job.request?.shard {
      let name = ShardRequest.name(ofShard: shard, in: job.call.message.topic)
      refuse(job, ShardReply.refusal("\(name) \(gates[shard].obstacle)").response)
    } else if open.stage == .awaitingTurn {
      refuse(job, turnRefusal(for: job))
    } else {
      shed(job)
    }
    endTurn(job)
  }

  mutating func recordTimeout(of job: Job, in stage: OpenRequest.Stage) {
    changeLine(stage, of: job) { $0.shedder.recordTimeout(after: job.call.timeout) }
  }

  /// Refuses a request because of overload; a repeated one would only add to it.
  mutating func shed(_ job: Job) {
    var response = job.request == nil ? .busy : ShardReply.refusal("it is overloaded").response
    response.isOverload = true
    refuse(job, response)
  }

  /// Refuses the matching requests that haven't started, so that their callers try elsewhere.
  mutating func sendAway(where isIncluded: (Job) -> Bool) {
    let jobs = requests { $0.stage != .running && isIncluded($0.job) }.map(\.job)
    for job in jobs {
      leaveLine(job)
      refuse(job, .noListener)
    }
    for job in jobs { endTurn(job) }
  }

  var shedsLoad: Bool { rules.shedsLoad && !Mutation.serviceNeverSheds.isEnabled }

  /// Returns whether a call with about this one's timeout has expired in the queue.
  private func wouldExpire(_ job: Job) -> Bool {
    shedsLoad && job.call.timeout.half < expiredTimeout
  }

  /// Handlers that don't count as working are limited like waiting requests.
  private var hasRoomToRun: Bool {
    let (count, size) = counts.running
    return counts.working < min(runLimit, pool?.count ?? .max)
      && count - counts.working < rules.queueLimit.count
      && (size < rules.queueLimit.size || count < rules.runLimit ?? RunWindow.minimum)
  }

  mutating func refuse(_ job: Job, _ response: CallResponse) {
    remove(job)
    actions.append(.refuse(job.call, response))
  }

  private mutating func changeLine(
    _ stage: OpenRequest.Stage,
    of job: Job,
    _ body: (inout Line) -> Void
  ) {
    switch stage {
    case .awaitingShard: if let shard = job.request?.shard { body(&gates[shard].line) }
    case .awaitingTurn:
      guard let index = job.request.flatMap({ turns.index(forKey: $0.keyHash) }) else { return }
      body(&turns.values[index].line)
      if !job.callers.isEmpty { body(&turns.values[index].nested) }
    case .awaitingRoom: body(&queue)
    case .moving, .running: break
    }
  }
}
