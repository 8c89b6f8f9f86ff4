/// A node's current problems; decides when each begins, is logged, and ends.
package struct ProblemList: Sendable {
  package struct Key: Sendable, Hashable {
    package let kind: Problem.Kind
    package let subject: String
    /// Tells apart problems of one kind and subject.
    package let variant: String

    package init(_ kind: Problem.Kind, _ subject: String = "", variant: String = "") {
      (self.kind, self.subject, self.variant) = (kind, subject, variant)
    }
  }

  /// How a problem shows.
  package enum Course: Sendable {
    /// It is announced once, and lasts until it is ended.
    case lasting
    /// It lasts until it is ended, and may be announced many times.
    case stuck
    /// It lasts for `lapse` after each incident.
    case recurring
    /// The same, but a single incident, or a burst of them, is only logged.
    case repeated
    /// It is only logged, unless it prolongs a `repeated` problem within `prolongingTime`.
    case prolonging
    /// Reviews have seen it for `settlingTime`, so it isn't due to a member's start.
    case settled
  }

  private struct Entry: Sendable {
    let key: Key
    let course: Course
    var problem: Problem
    var beganAt: Instant
    var endsAt: Instant = .zero
    var isListed: Bool = false
    var quietUntil: Instant = .zero
    var prolongsUntil: Instant = .zero
  }

  private var entries: [Entry] = []

  /// The most problems of one kind.
  package static var kindLimit: Int { 256 }
  /// The same for refusals, whose senders anybody can make up.
  package static var refusalLimit: Int { 16 }
  package static var lapse: TimeAmount { .seconds(30) }
  /// This covers the pause between two dials of a seed.
  package static var prolongingTime: TimeAmount { .seconds(35) }
  package static var settlingTime: TimeAmount { .seconds(10) }
  /// The time between two log records on a problem's incidents.
  private static var logPause: TimeAmount { .seconds(60) }
  private static var burstLength: TimeAmount { .seconds(1) }

  package init() {}

  package var isEmpty: Bool { entries.isEmpty }

  package func contains(_ key: Key) -> Bool { entries.contains { $0.key == key } }

  /// Returns the current problems, oldest first.
  package func problems(at now: Instant) -> [Problem] {
    entries.filter { $0.isListed && now < $0.endsAt }.map { entry in
      var problem = entry.problem
      problem.duration = Duration(now.since(entry.beganAt))
      return problem
    }
  }

  /// Records that a problem shows, and returns whether to log it.
  package mutating func record(_ problem: Problem, as key: Key, _ course: Course, now: Instant)
    -> Bool
  {
    let index = entries.firstIndex { $0.key == key } ?? entries.count
    if index == entries.count {
      let limit = [.refused, .label].contains(key.kind) ? Self.refusalLimit : Self.kindLimit
      guard entries.count(where: { $0.key.kind == key.kind }) < limit else { return false }
      entries.append(Entry(key: key, course: course, problem: problem, beganAt: now))
    }
    var entry = entries[index]
    defer { entries[index] = entry }
    // An incident must not put an end to a problem that lasts.
    guard course != .recurring || entry.endsAt < .never else { return false }
    let hasIncidents = [.recurring, .repeated, .prolonging].contains(course)
    if course == .repeated { entry.prolongsUntil = now.advanced(by: Self.prolongingTime) }
    if course != .prolonging || now < entry.prolongsUntil {
      if now >= entry.endsAt { entry.beganAt = now }
      entry.problem = problem
      let isBursty = course == .repeated || course == .prolonging
      // Three crashes have taken their time already.
      let mustSettle = course == .settled && key.kind != .restarts
      let delay = mustSettle ? Self.settlingTime : isBursty ? Self.burstLength : .zero
      entry.isListed = now.since(entry.beganAt) >= delay
      entry.endsAt = hasIncidents ? now.advanced(by: Self.lapse) : .never
    }
    guard course != .lasting else { return true }
    guard now >= entry.quietUntil, entry.isListed || hasIncidents else { return false }
    entry.quietUntil = course == .settled ? .never : now.advanced(by: Self.logPause)
    return true
  }

  /// Ends the problems that `isOver` selects.
  package mutating func end(now: Instant, where isOver: (Key, Course) -> Bool) {
    for index in entries.indices where isOver(entries[index].key, entries[index].course) {
      entries[index].endsAt = min(entries[index].endsAt, now)
      if entries[index].course == .settled { entries[index].quietUntil = now }
    }
  }

  /// Returns the problems that have ended since the last call.
  package mutating func takeEnded(now: Instant) -> [Problem] {
    var ended: [Problem] = []
    for index in entries.indices where entries[index].isListed && now >= entries[index].endsAt {
      let duration = entries[index].endsAt.since(entries[index].beganAt)
      (entries[index].isListed, entries[index].problem.duration) = (false, Duration(duration))
      ended.append(entries[index].problem)
    }
    entries.removeAll { now >= max($0.endsAt, $0.quietUntil) }
    entries.releaseSpareCapacity()
    return ended
  }
}
