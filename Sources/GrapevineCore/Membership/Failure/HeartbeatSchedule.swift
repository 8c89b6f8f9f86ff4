/// Predicts when a member's next heartbeat reaches this observer, and decides when it is overdue.
///
/// In each round a member sends either to one observer, round robin, or to all of them. Packets
/// don't say which mode is in use, so the observer infers it from the gaps.
package struct HeartbeatSchedule: Sendable {
  /// The recent gaps between heartbeats, each divided by the `period` that applied to it.
  package private(set) var window: ArrivalWindow
  /// The number of rounds between heartbeats: one, or the member's number of observers.
  package private(set) var period = 1
  private var observerCount = 1
  private let interval: TimeAmount
  /// When the last heartbeat arrived; nil if the next gap should not be recorded.
  private var arrivedAt: Instant?
  /// Whether the last gap was too short for a full round-robin cycle.
  private var wasLastGapShort = false
  /// The last gap, if it could mean either packet loss or a change of period.
  ///
  /// The next gap resolves the ambiguity.
  private var ambiguousGap: TimeAmount?

  package init(_ configuration: GossipConfiguration) {
    window = ArrivalWindow(limit: configuration.arrivalWindow, gapLimit: configuration.silenceLimit)
    interval = TimeAmount(configuration.interval)
  }

  /// Whether the member sends its heartbeats to one observer per round.
  package var isRoundRobin: Bool { period > 1 }
}

// MARK: Arrivals

extension HeartbeatSchedule {
  /// Resets the prediction, because a change of observers may shift the round-robin order.
  package mutating func restart(observerCount: Int) {
    if self.observerCount != observerCount { period = 1 }
    self.observerCount = observerCount
    (wasLastGapShort, ambiguousGap) = (false, nil)
    skipGap()
  }

  /// Excludes the time until the next heartbeat from the statistics.
  package mutating func skipGap() { arrivedAt = nil }

  /// Records the arrival of a scheduled heartbeat.
  package mutating func recordArrival(at now: Instant) {
    if let arrivedAt {
      // Ignore a heartbeat that follows this closely: it is a duplicate or was delayed.
      guard now.since(arrivedAt) >= interval.quarter else { return }
      add(now.since(arrivedAt))
    }
    arrivedAt = now
  }

  private mutating func add(_ gap: TimeAmount) {
    let isShort = observerCount > 1 && gap < observerCount * interval - interval.half
    let previous = ambiguousGap.take()
    if let previous, isShort { window.add(previous, interval: interval) }
    if gap < interval + interval.half {
      window.add(gap, interval: interval)
    } else if !isShort, !wasLastGapShort {
      window.add(gap, interval: observerCount * interval)
    } else if wasLastGapShort || previous != nil {
      ambiguousGap = gap
    }
    wasLastGapShort = isShort
    period = isShort ? 1 : observerCount
  }
}

// MARK: Silence

extension HeartbeatSchedule {
  /// Returns when to ping and when to probe a member that has been silent since `heardAt`.
  ///
  /// The pings make up for the heartbeats that go to other observers in the meantime. In
  /// round-robin mode the probe starts slightly earlier, because it first has to alert those
  /// observers.
  package func deadlines(heardAt: Instant, phi: Int) -> (ping: Instant, probe: Instant) {
    let silence = window.gap(phi: phi, interval: interval, period: period)
    let tenth = interval.tenth
    func silenceMinus(_ tenths: Int) -> TimeAmount { silence - tenths * tenth }
    let expectedAt = expectedArrival(after: heardAt)
    return (
      expectedAt.advanced(by: max(margin, isRoundRobin ? .zero : silenceMinus(15))),
      expectedAt.advanced(by: max(7 * tenth, silenceMinus(isRoundRobin ? 12 : 10)))
    )
  }

  /// Returns the time at which a member that has been silent since `heardAt` has missed a
  /// heartbeat.
  func overdueAt(heardAt: Instant) -> Instant {
    expectedArrival(after: heardAt).advanced(by: margin)
  }

  /// How late a heartbeat may be.
  private var margin: TimeAmount { 4 * interval.tenth }

  /// Returns phi for the current silence, excluding the rounds in which heartbeats go to other
  /// observers.
  package func phi(heardAt: Instant, now: Instant) -> Double {
    let silence = now.advanced(by: interval).since(expectedArrival(after: heardAt))
    return window.phi(of: silence, interval: interval, period: period)
  }

  /// Returns when the next heartbeat is expected: at this observer's next turn, but at least one
  /// interval after `heardAt`.
  ///
  /// After two missed turns the round-robin position is unknown, and only the interval applies.
  private func expectedArrival(after heardAt: Instant) -> Instant {
    let earliest = heardAt.advanced(by: interval)
    guard let turn = arrivedAt?.advanced(by: period * interval) else { return earliest }
    return max(earliest, turn > heardAt ? turn : turn.advanced(by: period * interval))
  }
}
