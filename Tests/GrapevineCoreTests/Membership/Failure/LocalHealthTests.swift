import GrapevineCore
import Testing

struct LocalHealthTests {
  private static let interval = TimeAmount.milliseconds(500)
  private static let now = Instant(nanoseconds: 10_000_000_000)

  @Test func `a process that runs on time is healthy`() {
    var health = LocalHealth(limit: 8)
    for _ in 0..<100 {
      health.recordTick(lateness: Self.interval / 4, interval: Self.interval, now: Self.now)
    }
    #expect(health.multiplier == 1 && health.healthyAt == .zero)
  }

  @Test func `each late tick raises the thresholds, up to the limit`() {
    var health = LocalHealth(limit: 8)
    for multiplier in [2, 3, 4, 5, 6, 7, 8, 8, 8] {
      health.recordTick(
        lateness: Self.interval / 4 + .nanoseconds(1),
        interval: Self.interval,
        now: Self.now
      )
      #expect(health.multiplier == multiplier)
    }
  }

  @Test func `a late tick blocks suspicions for two intervals`() {
    var health = LocalHealth(limit: 8)
    health.recordTick(lateness: Self.interval, interval: Self.interval, now: Self.now)
    #expect(health.healthyAt == Self.now.advanced(by: 2 * Self.interval))
    let later = Self.now.advanced(by: Self.interval)
    health.recordTick(lateness: .zero, interval: Self.interval, now: later)
    #expect(health.healthyAt == Self.now.advanced(by: 2 * Self.interval))
    health.recordPause(interval: Self.interval, now: later)
    #expect(health.healthyAt == later.advanced(by: 2 * Self.interval))
  }

  @Test func `the multiplier drops by one after every four punctual ticks in a row`() {
    var health = LocalHealth(limit: 8)
    for _ in 0..<3 { health.recordPause(interval: Self.interval, now: Self.now) }
    #expect(health.multiplier == 4)
    for multiplier in [4, 4, 4, 3, 3, 3, 3, 2] {
      health.recordTick(lateness: .zero, interval: Self.interval, now: Self.now)
      #expect(health.multiplier == multiplier)
    }
    for _ in 0..<3 { health.recordTick(lateness: .zero, interval: Self.interval, now: Self.now) }
    health.recordPause(interval: Self.interval, now: Self.now)
    #expect(health.multiplier == 3)
    for _ in 0..<3 { health.recordTick(lateness: .zero, interval: Self.interval, now: Self.now) }
    #expect(health.multiplier == 3)
  }

  @Test func `a limit of one leaves the thresholds unchanged`() {
    var health = LocalHealth(limit: 1)
    for _ in 0..<5 { health.recordPause(interval: Self.interval, now: Self.now) }
    #expect(health.multiplier == 1 && health.healthyAt > Self.now)
  }
}
