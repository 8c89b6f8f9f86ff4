/// Estimates the round trip of a path from the times that answers take.
package struct RoundTrip: Sendable {
  /// The shortest round trip, which is taken to include no queue; nil before the first.
  package private(set) var base: TimeAmount?
  /// How long an answer takes at worst; it rises at once, and falls gradually.
  package private(set) var peak: TimeAmount?
  /// Since when all round trips have been long, and the shortest of them.
  private var longSpell: (start: Instant, shortest: TimeAmount) = (.never, .max)

  /// The delay that scheduling can add on any path.
  package static var noise: TimeAmount { .milliseconds(15) }
  /// How long a delay must outlast flow control to count as a longer route, and not as a queue.
  package static var routeChangeTime: TimeAmount { .seconds(5) }

  package init() {}

  /// Records a round trip, and returns its delay above the base.
  ///
  /// A caller that keeps a queue filled passes that queue's length as `allowance`.
  @discardableResult
  package mutating func record(_ time: TimeAmount, allowance: TimeAmount = .zero, now: Instant)
    -> TimeAmount
  {
    var base = min(base ?? time, time)
    peak = max(time, peak.map { $0.eighth * 7 + time.eighth } ?? .zero)
    longSpell = (min(longSpell.start, now), min(longSpell.shortest, time))
    if time - base < max(Self.noise, allowance) {
      longSpell = (.never, .max)
    } else if now.since(longSpell.start) >= Self.routeChangeTime {
      (base, longSpell) = (longSpell.shortest, (.never, .max))
    }
    self.base = base
    return time - base
  }

  /// Lowers the peak a little without an answer.
  mutating func decay() { peak = peak.map { $0 - $0 / 64 } }
}
