import GrapevineCore

/// Limits the handlers once they time out in a queue of their own, such as a connection pool's.
///
/// Such a queue leaves three facts, in this order. Handlers took a quarter of their timeout. More
/// handlers took most of it. Twice as many now time out, one after the other. Long polls, slow
/// requests, stuck keys and a stalled database all lack one of them.
///
/// The third fact is enough if the handlers fill all places, and are cancelled at their timeouts.
/// Their queries may go on, so the handlers that take their places would lengthen the queue.
struct PoolLimit: Sendable {
  struct Run {
    /// The number of other handlers that were working at the start.
    let concurrency: Int
    let time: TimeAmount
    let timeout: TimeAmount

    var isQuick: Bool { time <= timeout.half }

    /// The number of handlers that a queue would pass in two fifths of the timeout.
    var fittingCount: UInt64 { timeout / 5 * 2 * (concurrency + 1) / max(time, .nanoseconds(1)) }
  }

  /// The most handlers that should work at once, or nil without overload.
  private(set) var limit: Int?
  /// The lowest concurrency of the first fact; any quicker handler refutes it.
  private var baseline: Int?
  /// Whether the last handler that returned in time showed the second fact.
  private var hasSlowedDown: Bool = false
  /// The number of timeouts since a handler last returned in time.
  private var timeoutCount: Int = 0
  private var lastQuickStart: Instant = .zero
  private var helpsUntil: Instant = .zero
  private var isNeededUntil: Instant = .zero

  /// A handler that takes less has answered from memory, and says nothing about a queue.
  static var memoryTime: TimeAmount { .milliseconds(1) }
  /// How many timeouts in a row begin the limit.
  private static var timeoutThreshold: Int { 4 }

  /// When the limit ends, unless calls go on failing and handlers are quick under it.
  var endsAt: Instant { limit == nil ? .never : min(helpsUntil, isNeededUntil) }

  /// Records a handler that has returned by itself, in time or not.
  mutating func recordReturn(_ run: Run, now: Instant) {
    if run.time < run.timeout {
      timeoutCount = 0
      if run.isQuick {
        lastQuickStart = max(lastQuickStart, now - run.time)
        baseline = run.time < run.timeout.quarter ? nil : min(baseline ?? .max, run.concurrency)
      }
      hasSlowedDown = run.time > run.timeout / 3 * 2 && run.concurrency > baseline ?? .max
    }
    if Mutation.serviceShedsSlowCalls.isEnabled, !run.isQuick { begin(1, after: run, now: now) }
    guard let limit else { return }
    // The handlers from before the limit must leave the queue before any can be quick.
    if run.isQuick || run.concurrency > limit {
      helpsUntil = max(helpsUntil, now.advanced(by: 4 * run.timeout))
    }
    adjust(limit, to: run)
  }

  /// Records a timeout; `places` is the stated limit if the handler is cancelled, and else nil.
  mutating func recordTimeout(_ run: Run, places: Int?, now: Instant) {
    // A handler that had little time left proves nothing, nor does one that others have overtaken.
    guard !run.isQuick, lastQuickStart <= now - run.time else { return }
    if let limit {
      // The queries of cancelled handlers may still fill the queue.
      if places != nil { helpsUntil = max(helpsUntil, now.advanced(by: 4 * run.timeout)) }
      return adjust(limit, to: run)
    }
    let isReplaced = run.concurrency + 1 >= places ?? .max
    guard let baseline = isReplaced ? run.concurrency / 4 : hasSlowedDown ? baseline : nil,
      run.concurrency > 2 * baseline
    else { return }
    timeoutCount += 1
    if timeoutCount >= Self.timeoutThreshold { begin(baseline + 1, after: run, now: now) }
  }

  mutating func recordRefusal(timeout: TimeAmount, now: Instant) {
    isNeededUntil = max(isNeededUntil, now.advanced(by: 2 * timeout))
  }

  private mutating func begin(_ limit: Int, after run: Run, now: Instant) {
    self.limit = limit
    helpsUntil = now.advanced(by: 4 * run.timeout)
    recordRefusal(timeout: run.timeout, now: now)
  }

  private mutating func adjust(_ limit: Int, to run: Run) {
    if run.isQuick, run.fittingCount > limit { self.limit = limit + 1 }
    if !run.isQuick, run.fittingCount < limit { self.limit = max(1, limit - 1) }
  }
}
