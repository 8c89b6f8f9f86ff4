import GrapevineCore

/// The hand-over state of one key on one ring member.
struct KeyEntry: Sendable {
  enum Stage: Sendable {
    case idle
    case acquiring(LockTicket, isQueued: Bool)
    case held(LockTicket, epoch: UInt64)
    /// The work is cancelled, and the lock is released when the work or the drain period ends.
    case draining(LockTicket, epoch: UInt64, since: Instant, isReported: Bool)
  }

  /// Cancelled work that is still running although its lock has ended.
  struct Straggler: Sendable {
    let ticket: LockTicket
    var count: Int
    let cancelledAt: Instant
    var isReported = false
    /// Whether the store has reported the loss of the lock, and waits for the end of the work.
    var isLost: Bool = false
  }

  /// The loading of a held key.
  struct Load: Sendable {
    let startedAt: Instant
    /// The least time that the load gets.
    let timeLimit: TimeAmount
    /// The number of loads that ran at its start, including itself.
    let concurrency: Int
    var hasFailed: Bool = false
    var isReported: Bool = false
  }

  let key: RingKey
  var stage = Stage.idle
  /// Whether a caller is waiting for the lock.
  var isAwaited = false
  /// The number of `serve` calls that include the key.
  var serverCount = 0
  /// Whether the key's last `serve` call ended recently, in which case the node declines the key.
  var isRecentlyStopped = false
  /// The number of tasks that run under the current lock, and whether a `lock` call relies on it.
  var work: (count: Int, isPinned: Bool) = (0, false)
  var stragglers: [Straggler] = []
  /// Whether the node has seen a holder of the key.
  var hasHadHolder = false
  /// When a leaving member released the key; `never` while such a member holds it.
  var handedOverAt: Instant?
  /// When this node started waiting for another member to acquire the key.
  var waitingSince: Instant?
  /// When the current acquisition started, or nil if it doesn't count against the acquisition
  /// limit.
  var acquiringSince: Instant?
  var isInBacklog: (acquisitions: Bool, loads: Bool) = (false, false)
  /// The last other holder, if it has loaded any key; nil once this node has tried this one.
  var formerHolder: RingMember?
  /// The load under the current lock, until it succeeds.
  var load: Load?
  /// After a failure: until when the node declines the key, and when it may ask its store again.
  var rest: (declinesUntil: Instant, retryAt: Instant) = (.zero, .zero)
  /// The time of the earliest timer for this key.
  var timerAt = Instant.never

  init(_ key: RingKey) {
    self.key = key
  }

  /// The ticket of the current acquisition or lock.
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

  /// Whether the node holds the key and isn't draining it.
  var isInUse: Bool {
    if case .held = stage { true } else { false }
  }

  var hasWork: Bool { work.count > 0 || work.isPinned }

  /// Whether the key is to move, and only waits for an `unlock`.
  var awaitsUnlock: Bool { hasLock && !isInUse && work.count == 0 }

  var isInDemand: Bool { isAwaited || serverCount > 0 || isInUse }

  /// Whether the node wants to acquire the key.
  ///
  /// A served key must wait for its stragglers, so that its work never runs twice concurrently.
  var isWanted: Bool { isAwaited || (serverCount > 0 && stragglers.isEmpty) }

  var isUnused: Bool { ticket == nil && !isInDemand && !isRecentlyStopped && stragglers.isEmpty }
}

/// Collects the earliest future deadline that a decision depends on.
struct Alarm {
  let now: Instant
  private(set) var dueAt = Instant.never

  init(now: Instant) {
    self.now = now
  }

  /// Returns whether `time` has passed, and otherwise records it as a deadline.
  mutating func hasPassed(_ time: Instant) -> Bool {
    if time > now { dueAt = min(dueAt, time) }
    return time <= now
  }
}
