/// Tracks whether this process runs on time, and delays its suspicions while it runs late.
///
/// This is the local health multiplier of Lifeguard (Dadgar, Phillips, Currey 2017). Processes that
/// keep stalling start several times as many needless probes without it.
package struct LocalHealth: Sendable {
  private let limit: Int
  /// Rises with each late tick; zero if the process runs on time.
  private var score = 0
  private var ticksOnTime = 0
  /// The time before which this node must not suspect any member.
  package private(set) var healthyAt = Instant.zero

  /// The number of on-time ticks after which the score drops by one.
  package static let recoveryCount = 4

  package init(limit: Int) {
    self.limit = limit
  }

  /// The factor applied to suspicion thresholds, from 1 to the limit.
  package var multiplier: Int { 1 + score }

  /// Records a tick that ran late by `lateness`.
  package mutating func recordTick(lateness: TimeAmount, interval: TimeAmount, now: Instant) {
    guard lateness > interval.quarter else {
      ticksOnTime += 1
      if ticksOnTime >= Self.recoveryCount, score > 0 {
        score -= 1
        ticksOnTime = 0
      }
      return
    }
    ticksOnTime = 0
    score = min(score + 1, limit - 1)
    healthyAt = max(healthyAt, now.advanced(by: 2 * interval))
  }

  /// Records a process pause as a late tick.
  package mutating func recordPause(interval: TimeAmount, now: Instant) {
    recordTick(lateness: .max, interval: interval, now: now)
  }
}
