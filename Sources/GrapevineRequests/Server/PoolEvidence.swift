import GrapevineCore

/// Notices that handlers time out in a queue of their own, such as a connection pool's.
///
/// Such a queue leaves three facts, in this order. Handlers took up to half of their timeout. More
/// handlers took most of it. Still more now time out, one after the other. Long polls, slow
/// requests, stuck keys and a stalled database all lack one of them.
///
/// The third fact is enough if the handlers fill all places, and are cancelled at their timeouts.
/// Their queries may go on, so the handlers that take their places would lengthen the queue.
struct PoolEvidence: Sendable {
  /// The lowest concurrency among the last overlapping handlers that showed the first fact.
  private var baseline: Int?
  /// When the handler with that concurrency returned.
  private var baselineEnd: Instant = .zero
  /// Until when the second fact counts.
  private var isSlowUntil: Instant = .zero
  /// The number of timeouts in a row that showed the third fact.
  private var timeoutCount: Int = 0
  private var lastQuickStart: Instant = .zero

  private static var timeoutThreshold: Int { 4 }

  /// Records a handler that has returned in time.
  mutating func recordReturn(_ run: HandlerRun, now: Instant) {
    if run.isQuick { lastQuickStart = max(lastQuickStart, now - run.time) }
    // A much quicker handler may not have used the queue.
    guard run.time >= run.timeout.quarter else { return }
    // Once calls wait for their places too, only the quicker handlers can still return in time.
    let time = now < isSlowUntil ? run.wait + run.time : run.time
    let isSlow = time > run.timeout / 3 * 2 && run.concurrency > baseline ?? .max
    // In a burst, a handler's concurrency includes those that return at once, and use no queue.
    let isBetter: Bool = now - run.time >= baselineEnd || run.concurrency < baseline ?? .max
    if run.isQuick, !isSlow, isBetter { (baseline, baselineEnd) = (run.concurrency, now) }
    (isSlowUntil, timeoutCount) = (isSlow ? now.advanced(by: 2 * run.timeout) : .zero, 0)
  }

  /// Records a timeout, and returns how many handlers the queue can take if that proves one.
  ///
  /// `places` is the stated limit if the handler is cancelled, and else nil.
  mutating func recordTimeout(_ run: HandlerRun, places: Int?, now: Instant) -> Int? {
    // A handler that had little time left proves nothing.
    guard !run.isQuick else { return nil }
    let isReplaced = run.concurrency + 1 >= places ?? .max && lastQuickStart <= now - run.time
    guard let count = isReplaced ? run.concurrency / 4 : now < isSlowUntil ? baseline : nil,
      2 * run.concurrency > 3 * count
    else { return nil }
    timeoutCount += 1
    return timeoutCount >= Self.timeoutThreshold ? count + 1 : nil
  }
}

/// How long a handler has worked.
struct HandlerRun {
  /// The number of other handlers that were working at the start.
  let concurrency: Int
  /// How long the call has waited before the start.
  let wait: TimeAmount
  let time: TimeAmount
  let timeout: TimeAmount

  var isQuick: Bool { time <= timeout.half }
}
