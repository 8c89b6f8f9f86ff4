/// Stores the open suspicions, indexed by member, and picks the suspects to ping next.
///
/// The list is unordered, and removal swaps in the last element. Adding and removing are therefore
/// O(1), even if all members are suspected.
package struct SuspicionList: Sendable {
  private var suspicions: [Suspicion] = []
  private var places: [MemberKey: Int] = [:]
  /// A lower bound on the `dueAt` of all suspicions.
  package private(set) var dueAt = Instant.never
  /// A lower bound on the `nextPingAt` of all suspicions.
  package private(set) var askAt = Instant.never
  /// The index at which the round-robin search for suspects to ping resumes.
  private var turn = 0
  /// A lower bound on the `firstSuspectedAt` of all suspicions; `never` if there are none.
  private var bound = Instant.never

  /// The maximum number of suspects pinged in one batch, which bounds traffic after a mass failure.
  package static let askLimit = 4
  /// The number of suspects that can be pinged within two intervals.
  ///
  /// With more suspects than this, a member may be declared down without having been pinged.
  package static let crowdSize = 128

  package init() {}

  package var count: Int { suspicions.count }
  package var indices: Range<Int> { suspicions.indices }

  package func index(of key: MemberKey) -> Int? { places[key] }

  /// Accesses a suspicion, whose key must not change.
  package subscript(index: Int) -> Suspicion {
    get { suspicions[index] }
    set {
      precondition(newValue.key == suspicions[index].key, "a suspicion of another member")
      dueAt = min(dueAt, newValue.dueAt)
      bound = min(bound, newValue.firstAt)
      if newValue.askAt != suspicions[index].askAt { askAt = min(askAt, newValue.askAt) }
      suspicions[index] = newValue
    }
  }

  /// Adds a suspicion for a member that has none, and returns its index.
  package mutating func append(_ suspicion: Suspicion) -> Int {
    precondition(places[suspicion.key] == nil, "a second suspicion of one member")
    places[suspicion.key] = suspicions.count
    bound = min(bound, suspicion.firstAt)
    dueAt = min(dueAt, suspicion.dueAt)
    askAt = min(askAt, suspicion.askAt)
    suspicions.append(suspicion)
    return suspicions.count - 1
  }

  package mutating func remove(_ key: MemberKey) {
    guard let index = places.removeValue(forKey: key), let last = suspicions.popLast() else {
      return
    }
    if index < suspicions.count {
      suspicions[index] = last
      places[last.key] = index
    }
    if suspicions.isEmpty { (dueAt, askAt, bound) = (.never, .never, .never) }
  }

  /// Returns the indices of the suspects to ping now, and reschedules each for the time that
  /// `nextPing` returns.
  ///
  /// If more than ``pingBatchLimit`` are due, the rest go first in the next batch, at
  /// `nextBatchAt`.
  package mutating func takeTurns(
    now: Instant,
    othersAt: Instant,
    againAt: (Suspicion) -> Instant
  ) -> [Int] {
    var asked: [Int] = []
    askAt = .never
    for _ in suspicions.indices {
      guard asked.count < Self.askLimit else {
        askAt = othersAt
        break
      }
      turn = (turn + 1) % suspicions.count
      if suspicions[turn].askAt <= now {
        suspicions[turn].askAt = againAt(suspicions[turn])
        asked.append(turn)
      }
      askAt = min(askAt, suspicions[turn].askAt)
    }
    return asked
  }

  /// Returns the time since a suspect was first pinged, or since it was first suspected if the list
  /// exceeds ``pingCapacity``.
  package func unanswered(_ index: Int, now: Instant) -> UInt64 {
    let suspicion = suspicions[index]
    return now.since(count > Self.crowdSize ? suspicion.firstAt : suspicion.askedAt ?? now)
  }

  /// Postpones all suspicions by the length of a process pause.
  mutating func shift(by length: UInt64) {
    for index in suspicions.indices {
      suspicions[index].firstAt = suspicions[index].firstAt.advanced(by: length)
      suspicions[index].secondAt = suspicions[index].secondAt?.advanced(by: length)
      suspicions[index].askedAt = suspicions[index].askedAt?.advanced(by: length)
      suspicions[index].dueAt = suspicions[index].dueAt.advanced(by: length)
    }
    findNextDue()
  }

  /// Recomputes the earliest deadline and the start of the oldest suspicion.
  ///
  /// - Complexity: O(suspicions).
  package mutating func findNextDue() {
    dueAt = suspicions.reduce(.never) { min($0, $1.dueAt) }
    bound = suspicions.reduce(.never) { min($0, $1.firstAt) }
  }

  /// When the oldest suspicion began; nil if there are none.
  ///
  /// Suspicions removed since the last ``recomputeBounds()`` still count.
  package var first: Instant? { suspicions.isEmpty ? nil : bound }
}
