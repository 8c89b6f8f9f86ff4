import GrapevineCore

/// A request that a server has accepted, until it is refused or its handler has returned.
struct OpenRequest: Sendable {
  enum Stage: Sendable {
    /// The request is on its way from one stage to the next.
    case moving
    case awaitingShard, awaitingTurn, awaitingRoom
    case running
  }

  /// What the program has said of the handler.
  enum Access: Sendable {
    case writes, reads, waits
  }

  let job: Job
  var stage: Stage = .moving
  var startedAt: Instant = .zero
  /// The number of handlers that were working when this one started.
  var concurrency: Int = 0
  /// The number of outgoing calls that the handler is waiting for.
  var callCount: Int = 0
  var access: Access = .writes
  /// Whether the handler has its key's turn, but must let the key's readers finish first.
  var awaitsReaders: Bool = false
  /// Whether the move of its shard admits other keys while it waits for the handler.
  var isSlow: Bool = false
  /// Whether a move of its shard must wait for the handler.
  var isInShard: Bool = false
  /// When a move gives the handler up, because its lock is lost or it may itself await the move.
  var waitEndsAt: Instant = .never
  var hasTimedOut: Bool = false
  var isCancelled: Bool = false
  /// Whether the node no longer waits for the handler.
  var isAbandoned: Bool = false

  var onlyWaits: Bool { access == .waits }

  /// Whether the handler counts toward the limit on handlers.
  var isWorking: Bool {
    stage == .running && callCount == 0 && !onlyWaits && !isCancelled && !isAbandoned
  }

  func run(until now: Instant) -> HandlerRun {
    let (wait, time) = (startedAt.since(job.call.receivedAt), now.since(startedAt))
    return HandlerRun(concurrency: concurrency, wait: wait, time: time, timeout: job.call.timeout)
  }
}

/// Running counts of a server's requests.
struct RequestCounts: Sendable {
  private(set) var waiting: (count: Int, size: Int) = (0, 0)
  private(set) var running: (count: Int, size: Int) = (0, 0)
  private(set) var working: Int = 0
  private(set) var abandoned: Int = 0

  mutating func add(_ request: borrowing OpenRequest, _ factor: Int) {
    let size = factor * request.job.call.message.payload.count
    if request.stage == .running {
      running = (running.count + factor, running.size + size)
    } else {
      waiting = (waiting.count + factor, waiting.size + size)
    }
    if request.isWorking { working += factor }
    if request.isAbandoned { abandoned += factor }
  }
}
