import GrapevineCore

/// Decides how fast a member takes keys, from the outcomes of its recent attempts.
struct Intake: Sendable {
  /// The time until which the member declines the keys that it doesn't hold.
  private(set) var pausedUntil: Instant = .zero
  /// The length of the last pause, or zero after a success.
  private(set) var pause: TimeAmount = .zero
  /// When the last load finished; nil if none has.
  private(set) var loadedAt: Instant?
  /// The number of keys that may be on their way from other holders at once.
  private(set) var window: Int = 1
  private(set) var longestLoad: TimeAmount = .zero
  /// The longest timeout that a load has exceeded.
  private(set) var longestHang: TimeAmount = .zero
  /// How often loads have begun to fail or to succeed again.
  private(set) var changeCount: UInt64 = 0
  private var appliedPauseEnd: Instant = .zero
  private var shortestLoad: TimeAmount = .max

  /// How much longer than the shortest load a load may take before it counts as queued.
  private static var queueingLimit: TimeAmount { .seconds(1) }
  /// The shortest and the longest pause after an error.
  static var pauses: ClosedRange<TimeAmount> { .seconds(1) ... .seconds(30) }

  /// Returns whether a pause has begun or was cut short since the last call.
  mutating func takePauseChange() -> Bool {
    exchange(&appliedPauseEnd, with: pausedUntil) != pausedUntil
  }

  /// Starts a move with one key, since loads may have become slower.
  mutating func restart() { (window, shortestLoad) = (1, .max) }

  /// Records a load; `concurrency` counts it and those that were running when it began.
  mutating func recordLoad(taking time: TimeAmount, concurrency: Int, now: Instant) {
    (shortestLoad, longestLoad, loadedAt) = (min(shortestLoad, time), max(longestLoad, time), now)
    let target = shortestLoad + Self.queueingLimit
    guard time <= target else { return window = max(1, window - 1) }
    // All keys of the window may arrive at once, and must then load within the target.
    if window * time < concurrency * target { window += 1 }
  }

  mutating func recordSuccess() { (pause, pausedUntil) = (.zero, .zero) }

  mutating func setFailing(_ isFailing: Bool) {
    if changeCount.isMultiple(of: 2) == isFailing { changeCount += 1 }
  }

  mutating func endPause(now: Instant) { pausedUntil = min(pausedUntil, now) }

  mutating func recordHang(_ time: TimeAmount) { longestHang = max(longestHang, time) }

  /// Begins a pause that counts as no failure, unless one is running.
  mutating func pause(until end: Instant, now: Instant) {
    if now >= pausedUntil { pausedUntil = end }
  }

  /// Begins a pause, unless one is running; `hang` is how long the attempt has blocked its key.
  mutating func recordFailure(hang: TimeAmount, now: Instant) {
    guard now >= pausedUntil else { return }
    pause = max(min(2 * pause, Self.pauses.upperBound), Self.pauses.lowerBound, 8 * hang)
    pausedUntil = now.advanced(by: pause)
    restart()
  }
}
