/// The time for which a node takes no locks, so that it hears of the holders first.
struct LockGrace: Sendable {
  private var periodEndsAt: Instant
  /// The time since which this node has been able to receive requests from lock holders.
  var listeningSince: Instant
  /// Whether the node has never had a peer and never held a lock.
  var isNew: Bool = true
  /// Whether most members can't reach this node, and so may have taken its locks.
  var isDamped: Bool = false
  // These two are set only with `stopsInMinority`.
  var isSearching: Bool = false
  var isInMinority: Bool = false

  init(_ length: Duration, now: Instant) {
    (listeningSince, periodEndsAt) = (now, now + length)
  }

  var endsAt: Instant { isDamped || isSearching || isInMinority ? .never : periodEndsAt }

  mutating func extend(to end: Instant, now: Instant) {
    (listeningSince, periodEndsAt) = (now, max(periodEndsAt, end))
  }
}
