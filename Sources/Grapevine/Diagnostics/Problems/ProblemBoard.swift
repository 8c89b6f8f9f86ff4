import GrapevineCore
import GrapevineTransport

/// Holds a node's ``ProblemList`` for all threads; it may be used under any other lock.
final class ProblemBoard: Sendable {
  /// Says whether a problem still lasts; it runs under the engine's lock.
  typealias Condition = @Sendable (borrowing Engine, Instant) -> Bool

  private struct State {
    var list: ProblemList = ProblemList()
    var conditions: [ProblemList.Key: Condition] = [:]
  }

  private let state: Locked<State> = Locked(State())

  /// What the last review with a problem has found.
  let hasDistantPeer: Locked<Bool> = Locked(true)

  var isEmpty: Bool { state.withLock { $0.list.isEmpty } }

  var current: [Problem] { state.withLock { $0.list.problems(at: MonotonicClock.now()) } }

  /// Records an occurrence of a problem, and returns whether to log it.
  @discardableResult
  func record(
    _ problem: Problem,
    variant: String = "",
    _ course: ProblemList.Course,
    while condition: Condition? = nil
  ) -> Bool {
    let key = ProblemList.Key(problem.kind, problem.subject, variant: variant)
    return state.withLock { state in
      let isDue = state.list.record(problem, as: key, course, now: MonotonicClock.now())
      if let condition, state.list.contains(key) { state.conditions[key] = condition }
      return isDue
    }
  }

  func end(_ key: ProblemList.Key) { end { $0 == key } }

  func end(where isOver: (ProblemList.Key) -> Bool) {
    state.withLock { $0.list.end(now: MonotonicClock.now()) { key, _ in isOver(key) } }
  }

  /// Ends the problems that the engine no longer shows, and returns all that have ended.
  func review(_ engine: inout Engine, suspected: [Problem], now: Instant) -> [Problem] {
    state.withLock { state in
      guard !state.list.isEmpty else { return [] }
      let over = state.conditions.filter { !state.list.contains($0.key) || !$0.value(engine, now) }
      for (key, _) in over { state.conditions[key] = nil }
      state.list.end(now: now) { key, course in
        over[key] != nil
          || course == .settled
            && !suspected.contains { $0.kind == key.kind && $0.subject == key.subject }
      }
      return state.list.takeEnded(now: now)
    }
  }
}
