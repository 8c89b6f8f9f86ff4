/// Tracks when this node's entries with a time to live expire.
struct TimeToLive: Sendable {
  private struct Timer: Comparable, Sendable {
    let dueAt: Instant
    let version: Version

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.version) < (second.dueAt, second.version)
    }
  }

  private var timers: SortedPages<Timer> = SortedPages()
  private var dueTimes: VersionTimes = VersionTimes()

  var isEmpty: Bool { timers.count == 0 }
  var nextDue: Instant { timers.first?.dueAt ?? .never }

  mutating func add(_ version: Version, dueAt: Instant) {
    dueTimes.add(dueAt, for: version)
    timers.insert(Timer(dueAt: dueAt, version: version))
  }

  /// Removes an entry's expiry time, and returns it.
  @discardableResult
  mutating func remove(_ version: Version) -> Instant? {
    guard let dueAt = dueTimes.remove(version) else { return nil }
    timers.remove(Timer(dueAt: dueAt, version: version))
    return dueAt
  }

  func firstExpired(now: Instant) -> Version? { nextDue <= now ? timers.first?.version : nil }
}
