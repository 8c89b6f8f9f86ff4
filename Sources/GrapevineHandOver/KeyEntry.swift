import GrapevineCore

/// The state of one key at one member of a ring.
struct KeyEntry: Sendable {
  enum Stage: Sendable {
    case idle
    case acquiring(LockTicket, isQueued: Bool)
    case held(LockTicket, epoch: UInt64)
    /// The work is cancelled. The lock is released when it has ended, or at the deadline.
    case draining(LockTicket, epoch: UInt64, since: Instant, deadline: Instant)
  }

  /// Cancelled work that still runs although its lock has ended.
  struct Straggler: Sendable {
    let ticket: LockTicket
    var count: Int
    let cancelledAt: Instant
    var isReported = false
  }

  let key: RingKey
  var stage = Stage.idle
  /// Whether a caller waits for the lock.
  var isAwaited = false
  /// The number of callers that want the key whenever it is this node's.
  var serverCount = 0
  /// Whether the last of them has stopped lately, so that the node declines the key.
  var isStopped = false
  /// The running tasks of the present lock; nil if it never had any.
  var workCount: Int?
  var stragglers: [Straggler] = []
  /// Whether the node has seen a holder of the key.
  var hasHadHolder = false
  /// Since when the key has waited for another member to take it.
  var waitingSince: Instant?
  /// Since when the node has asked for the key, while that counts against the limit.
  var movingSince: Instant?
  var isInBacklog = false
  /// The time of the earliest timer for this key.
  var timerAt = Instant.never

  init(_ key: RingKey) {
    self.key = key
  }

  /// The present acquisition or lock.
  var ticket: LockTicket? {
    switch stage {
    case .idle: nil
    case .acquiring(let ticket, _), .held(let ticket, _), .draining(let ticket, _, _, _): ticket
    }
  }

  var hasLock: Bool {
    switch stage {
    case .idle, .acquiring: false
    case .held, .draining: true
    }
  }

  /// Whether the node holds the key and isn't giving it up.
  var isInUse: Bool {
    if case .held = stage { true } else { false }
  }

  var isInDemand: Bool { isAwaited || serverCount > 0 || isInUse }

  /// Whether the node could take the key: a server never runs its work for one key twice at once.
  var isWanted: Bool { isAwaited || (serverCount > 0 && stragglers.isEmpty) }

  var isUnused: Bool { ticket == nil && !isInDemand && !isStopped && stragglers.isEmpty }
}

/// Finds the earliest of the times that a decision has waited for.
struct Alarm {
  let now: Instant
  private(set) var dueAt = Instant.never

  init(now: Instant) {
    self.now = now
  }

  /// Whether `time` has come; otherwise the alarm rings then.
  mutating func hasPassed(_ time: Instant) -> Bool {
    if time > now { dueAt = min(dueAt, time) }
    return time <= now
  }
}
