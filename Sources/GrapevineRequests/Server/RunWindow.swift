import GrapevineCore

/// Limits the handlers of a plain question whose program has stated no limit.
///
/// The window grows while questions wait and more handlers take no longer than a few. So it lets
/// handlers that only await run side by side, and keeps the others out of their pool's queue.
struct RunWindow: Sendable {
  /// Some handlers that started in a row; all must end, since the quick ones alone would mislead.
  private struct Round {
    var open: Set<Int> = []
    var startedCount: Int = 0
    var totalTime: TimeAmount = .zero
    /// Whether twice as many handlers might time out, if they have to queue.
    var isSlow: Bool = false
  }

  /// When the window opens wholly, unless a handler returns first.
  ///
  /// Rounds of handlers that are slow even on an idle server would outlast the waiting questions.
  private(set) var opensAt: Instant = .never
  private var count: Int = Self.minimum
  private var round: Round = Round()
  /// The mean time of a handler in the last round with the smallest window.
  private var baseline: TimeAmount = .zero

  static var minimum: Int { 16 }

  private var roundSize: Int { max(2 * Self.minimum, count / 2) }

  /// Returns the most handlers that should work at once.
  func limit(at now: Instant) -> Int { now >= opensAt ? .max : count }

  mutating func recordStart(of job: Job, isAlone: Bool, hasWaiters: Bool, now: Instant) {
    if isAlone { opensAt = now.advanced(by: job.call.timeout.eighth) }
    guard round.startedCount < roundSize, hasWaiters || count > Self.minimum else { return }
    round.open.insert(job.number)
    round.startedCount += 1
  }

  /// Records that a handler has returned or timed out.
  mutating func recordEnd(of request: OpenRequest, hasWaiters: Bool, now: Instant) {
    if now < opensAt { opensAt = .never }
    guard !round.open.isEmpty, round.open.remove(request.job.number) != nil else { return }
    let time = now.since(request.startedAt)
    round.totalTime += time
    round.isSlow = round.isSlow || time > request.job.call.timeout / 3
    guard round.open.isEmpty, round.startedCount == roundSize else { return }
    let ended = exchange(&round, with: Round())
    let mean = ended.totalTime / roundSize
    if count == Self.minimum { baseline = mean }
    if mean > baseline + baseline.half {
      count /= 2
    } else if hasWaiters, !ended.isSlow, mean <= baseline + baseline.quarter {
      count = min(2 * count, 1 << 20)
    }
  }
}
