/// When the scheduled heartbeats of one member reach one of its observers, and when one is overdue.
///
/// A member sends to one observer in turn, or to all of them in each round. No packet says which:
/// the gaps do.
package struct Rhythm: Sendable {
  /// The latest gaps, each divided by the pace at which it came.
  package private(set) var window: ArrivalWindow
  /// Rounds from one heartbeat to the next: one, or as many as the member has observers.
  package private(set) var pace: UInt64 = 1
  private var observerCount: UInt64 = 1
  private let interval: UInt64
  /// When the last heartbeat came; nil where the next one begins a gap.
  private var arrivedAt: Instant?
  /// Says that the last gap was too short for all observers to have had their turn.
  private var wasShort = false
  /// The last gap, if it is due either to loss or to a change of pace: the next one tells which.
  private var doubtfulGap: UInt64?

  package init(_ configuration: GossipConfiguration) {
    window = ArrivalWindow(limit: configuration.arrivalWindow, gapLimit: configuration.silenceLimit)
    interval = configuration.interval.wholeNanoseconds
  }

  /// Says that the member's other observers hear it in other rounds than this one does.
  package var isInTurn: Bool { pace > 1 }
}

// MARK: Arrivals

extension Rhythm {
  /// Notes that the member has other observers now, so that their turns may have moved.
  package mutating func restart(observerCount: Int) {
    if self.observerCount != observerCount { pace = 1 }
    self.observerCount = UInt64(observerCount)
    (wasShort, doubtfulGap) = (false, nil)
    skipGap()
  }

  /// Lets the time until the next heartbeat count as no gap.
  package mutating func skipGap() { arrivedAt = nil }

  /// Notes a scheduled heartbeat.
  package mutating func noteArrival(at now: Instant) {
    if let arrivedAt {
      // What comes sooner is a copy, or was held up.
      guard now.since(arrivedAt) >= interval / 4 else { return }
      add(now.since(arrivedAt))
    }
    arrivedAt = now
  }

  private mutating func add(_ gap: UInt64) {
    let isShort = observerCount > 1 && gap < observerCount * interval - interval / 2
    let former = doubtfulGap.take()
    if let former, isShort { window.add(former, interval: interval) }
    if gap < interval + interval / 2 {
      window.add(gap, interval: interval)
    } else if !isShort, !wasShort {
      window.add(gap, interval: observerCount * interval)
    } else if wasShort || former != nil {
      doubtfulGap = gap
    }
    wasShort = isShort
    pace = isShort ? 1 : observerCount
  }
}

// MARK: Silence

extension Rhythm {
  /// When to ping a member that has been silent since `heardAt`, and when to probe it.
  ///
  /// The pings stand in for the heartbeats that go to other observers meanwhile. In turn the probe
  /// comes a little sooner, as it must alert those observers first.
  package func deadlines(heardAt: Instant, phi: Int) -> (ping: Instant, probe: Instant) {
    let silence = window.gap(phi: phi, interval: interval, pace: pace)
    let tenth = interval / 10
    func silenceLess(_ tenths: UInt64) -> UInt64 { silence - min(silence, tenths * tenth) }
    let expectedAt = expected(after: heardAt)
    return (
      expectedAt.advanced(by: max(margin, isInTurn ? 0 : silenceLess(15))),
      expectedAt.advanced(by: max(7 * tenth, silenceLess(isInTurn ? 12 : 10)))
    )
  }

  /// When a member that has been silent since `heardAt` has missed a heartbeat.
  func overdueAt(heardAt: Instant) -> Instant { expected(after: heardAt).advanced(by: margin) }

  /// How late a heartbeat may be.
  private var margin: UInt64 { interval / 10 * 4 }

  /// The phi of a silence; the turns of other observers are no part of it.
  package func phi(heardAt: Instant, now: Instant) -> Double {
    let silence = now.advanced(by: interval).since(expected(after: heardAt))
    return window.phi(of: silence, interval: interval, pace: pace)
  }

  /// When the next sign of life should come: with this observer's turn, and an interval after the
  /// last sign at the earliest.
  ///
  /// After two missed turns it isn't known any more when they are.
  private func expected(after heardAt: Instant) -> Instant {
    let earliest = heardAt.advanced(by: interval)
    guard let turn = arrivedAt?.advanced(by: pace * interval) else { return earliest }
    return max(earliest, turn > heardAt ? turn : turn.advanced(by: pace * interval))
  }
}
