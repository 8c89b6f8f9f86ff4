/// At most one deadline for each of many numbered items.
package struct Deadlines: Sendable {
  private struct Timer: Comparable {
    let dueAt: Instant
    let item: Int

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.item) < (second.dueAt, second.item)
    }
  }

  private var deadlines: [Int: Instant] = [:]
  /// Also holds replaced deadlines, until they come due or outnumber the others.
  private var timers: Heap<Timer> = Heap()

  package init() {}

  /// No deadline is earlier than this.
  package var next: Instant { deadlines.isEmpty ? .never : timers.min?.dueAt ?? .never }

  /// Replaces an item's deadline; `never` removes it.
  package mutating func set(_ time: Instant, for item: Int) {
    guard time < .never else { return deadlines[item] = nil }
    if timers.count > 2 * deadlines.count + 64 {
      timers.filter { [deadlines] in deadlines[$0.item] == $0.dueAt }
    }
    if deadlines.updateValue(time, forKey: item) != time {
      timers.insert(Timer(dueAt: time, item: item))
    }
  }

  /// Returns the earliest deadline, which is later than ``next`` if that one has been replaced.
  package mutating func earliest() -> Instant {
    while let timer = timers.min, deadlines[timer.item] != timer.dueAt { _ = timers.popMin() }
    return next
  }

  /// Removes and returns the item with the earliest deadline, if that has passed.
  package mutating func popDue(at now: Instant) -> Int? {
    guard earliest() <= now, let timer = timers.popMin() else { return nil }
    deadlines[timer.item] = nil
    return timer.item
  }
}
