import GrapevineCore
import Testing

/// Tests when an observer pings and probes a member; times are in tenths of an interval.
struct HeartbeatScheduleTests {
  private static let tenth = TimeAmount.milliseconds(50)

  private var schedule = HeartbeatSchedule(GossipConfiguration())
  private var now = Instant(nanoseconds: 1_000_000_000)

  init() {
    schedule.restart(observerCount: 3)
    schedule.recordArrival(at: now)
  }

  private mutating func hear(after gaps: [Int]) {
    for gap in gaps {
      now = now.advanced(by: gap * Self.tenth)
      schedule.recordArrival(at: now)
    }
  }

  /// When the member is pinged and probed, counted from its last heartbeat.
  private func deadlines(heardAfter tenths: Int = 0, phi: Int = 8) -> [UInt64] {
    let found = schedule.deadlines(heardAt: now.advanced(by: tenths * Self.tenth), phi: phi)
    return [found.ping, found.probe].map { ($0.since(now) + Self.tenth.half) / Self.tenth }
  }

  @Test mutating func `a member that misses its round-robin heartbeat is pinged, then probed`() {
    hear(after: [30, 30])
    #expect(schedule.period == 3 && schedule.window.missedCount == 0)
    #expect(deadlines() == [34, 42])
  }

  @Test
  mutating func `a member that sends a heartbeat every round is probed at the phi threshold`() {
    hear(after: Array(repeating: 10, count: 8))
    #expect(schedule.period == 1 && deadlines() == [19, 24])
  }

  @Test mutating func `a new member gets time for its first heartbeat, and is probed cautiously`() {
    #expect(deadlines() == [33, 38])
    hear(after: [30])
    #expect(deadlines() == [34, 56])
  }

  @Test mutating func `a higher threshold delays the probe, but not the ping`() {
    hear(after: [30, 30])
    #expect(deadlines(phi: 20) == [34, 51])
  }

  @Test mutating func `any other packet delays ping and probe until at least an interval later`() {
    hear(after: [30, 30])
    #expect(deadlines(heardAfter: 15) == [34, 42])
    #expect(deadlines(heardAfter: 25) == [39, 47])
    // A heartbeat was missed but a ping was answered, so the observer waits for the next heartbeat.
    #expect(deadlines(heardAfter: 34) == [64, 72])
    #expect(deadlines(heardAfter: 64) == [78, 86])
  }

  @Test(
    arguments: [
      ([30, 60, 30, 90], 3), ([10, 20, 10, 30, 10], 3),
      // The period changes, and no heartbeat is lost.
      ([10, 10, 30, 30, 30], 0), ([10, 10, 20, 30, 30], 0), ([30, 30, 20, 10, 10], 0),
      ([30, 30, 10, 10], 0),
    ] as [([Int], Int)]
  )
  mutating func `lost heartbeats are distinguished from those sent to other observers`(
    gaps: [Int],
    lost: Int
  ) {
    hear(after: gaps)
    #expect(schedule.window.missedCount == lost)
  }

  @Test mutating func `a duplicate heartbeat is not recorded as a gap`() {
    hear(after: [30, 30, 1, 29])
    #expect(schedule.period == 3 && schedule.window.count == 3)
  }

  @Test mutating func `the first gap after a schedule restart is ignored`() {
    hear(after: [30, 30])
    schedule.restart(observerCount: 3)
    hear(after: [50, 30])
    #expect(schedule.window.count == 3 && schedule.window.missedCount == 0)
  }

  @Test mutating func `phi stays low while heartbeats go to the other observers`() {
    hear(after: [30, 30])
    func phi(_ tenths: Int) -> Double {
      schedule.phi(heardAt: now, now: now.advanced(by: tenths * Self.tenth))
    }
    #expect(phi(20) < 0.01 && phi(30) < 0.5)
    #expect((7.5...8.5).contains(phi(44)))
  }
}
