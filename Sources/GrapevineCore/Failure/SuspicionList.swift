/// The open suspicions, found by member.
///
/// They lie in no order: the last takes the place of one that goes, so that as many as there are
/// members can be told, and refuted, in O(1) each.
package struct SuspicionList: Sendable {
  private var suspicions: [Suspicion] = []
  private var places: [MemberKey: Int] = [:]
  /// No suspicion is due before.
  package private(set) var dueAt = Instant.never
  /// No member is to be asked before.
  package private(set) var askAt = Instant.never
  /// Where the search for those to be asked goes on.
  private var turn = 0
  /// No suspicion was learned of before; never, where there are none.
  private var bound = Instant.never

  /// The most members that are asked at one time, which bounds the pings after a mass failure.
  package static let askLimit = 4
  /// So many are asked within two intervals; where more are suspected, no verdict waits for that.
  package static let crowdSize = 128

  package init() {}

  package var count: Int { suspicions.count }
  package var indices: Range<Int> { suspicions.indices }

  package func index(of key: MemberKey) -> Int? { places[key] }

  /// A suspicion; its member is not to be changed.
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

  /// Adds one of a member that has none; returns where it lies.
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

  /// Returns where those lie that are to be asked now; `againAt` says when each is asked next.
  ///
  /// Where more than ``askLimit`` are due, the others come first the next time, at `othersAt`.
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

  /// For how long a member has been asked in vain; in a crowd, for how long it has been suspected.
  package func unanswered(_ index: Int, now: Instant) -> UInt64 {
    let suspicion = suspicions[index]
    return now.since(count > Self.crowdSize ? suspicion.firstAt : suspicion.askedAt ?? now)
  }

  /// Lets all go on as if a time had not passed.
  mutating func shift(by length: UInt64) {
    for index in suspicions.indices {
      suspicions[index].firstAt = suspicions[index].firstAt.advanced(by: length)
      suspicions[index].secondAt = suspicions[index].secondAt?.advanced(by: length)
      suspicions[index].askedAt = suspicions[index].askedAt?.advanced(by: length)
      suspicions[index].dueAt = suspicions[index].dueAt.advanced(by: length)
    }
    findNextDue()
  }

  /// Looks anew when the next one is due, and which was the first.
  ///
  /// - Complexity: O(suspicions).
  package mutating func findNextDue() {
    dueAt = suspicions.reduce(.never) { min($0, $1.dueAt) }
    bound = suspicions.reduce(.never) { min($0, $1.firstAt) }
  }

  /// When the first of those that are open was learned of, or of those that were when
  /// ``findNextDue()`` was called last.
  package var first: Instant? { suspicions.isEmpty ? nil : bound }
}
