/// Stores the open suspicions, indexed by member, and picks the suspects to ping next.
///
/// The list is unordered, and removal swaps in the last element. Adding and removing are therefore
/// O(1), even if all members are suspected.
package struct SuspicionList: Sendable {
  private var suspicions: [Suspicion] = []
  private var indexByKey: [MemberKey: Int] = [:]
  /// A lower bound on the `dueAt` of all suspicions.
  package private(set) var dueAt = Instant.never
  /// A lower bound on the `nextPingAt` of all suspicions.
  package private(set) var nextPingAt = Instant.never
  /// The index at which the round-robin search for suspects to ping resumes.
  private var cursor = 0
  /// A lower bound on the `firstSuspectedAt` of all suspicions; `never` if there are none.
  private var oldestSuspectedAt = Instant.never

  /// The maximum number of suspects pinged in one batch, which bounds traffic after a mass failure.
  package static let pingBatchLimit = 4
  /// The number of suspects that can be pinged within two intervals.
  ///
  /// With more suspects than this, a member may be declared down without having been pinged.
  package static let pingCapacity = 128

  package init() {}

  package var count: Int { suspicions.count }
  package var indices: Range<Int> { suspicions.indices }

  package func index(of key: MemberKey) -> Int? { indexByKey[key] }

  /// Accesses a suspicion, whose key must not change.
  package subscript(index: Int) -> Suspicion {
    get { suspicions[index] }
    set {
      precondition(newValue.key == suspicions[index].key, "a suspicion of another member")
      dueAt = min(dueAt, newValue.dueAt)
      oldestSuspectedAt = min(oldestSuspectedAt, newValue.firstSuspectedAt)
      if newValue.nextPingAt != suspicions[index].nextPingAt {
        nextPingAt = min(nextPingAt, newValue.nextPingAt)
      }
      suspicions[index] = newValue
    }
  }

  /// Adds a suspicion for a member that has none, and returns its index.
  package mutating func append(_ suspicion: Suspicion) -> Int {
    precondition(indexByKey[suspicion.key] == nil, "a second suspicion of one member")
    indexByKey[suspicion.key] = suspicions.count
    oldestSuspectedAt = min(oldestSuspectedAt, suspicion.firstSuspectedAt)
    dueAt = min(dueAt, suspicion.dueAt)
    nextPingAt = min(nextPingAt, suspicion.nextPingAt)
    suspicions.append(suspicion)
    return suspicions.count - 1
  }

  package mutating func remove(_ key: MemberKey) {
    guard let index = indexByKey.removeValue(forKey: key), let last = suspicions.popLast() else {
      return
    }
    if index < suspicions.count {
      suspicions[index] = last
      indexByKey[last.key] = index
    }
    suspicions.releaseSpareCapacity()
    indexByKey.releaseSpareCapacity()
    if suspicions.isEmpty { (dueAt, nextPingAt, oldestSuspectedAt) = (.never, .never, .never) }
  }

  /// Returns the indices of the suspects to ping now, and reschedules them using `nextPing`.
  ///
  /// If more than ``pingBatchLimit`` are due, the rest go first in the next batch, at
  /// `nextBatchAt`.
  package mutating func nextPingBatch(
    now: Instant,
    nextBatchAt: Instant,
    nextPing: (Suspicion) -> Instant
  ) -> [Int] {
    var batch: [Int] = []
    nextPingAt = .never
    for _ in suspicions.indices {
      guard batch.count < Self.pingBatchLimit else {
        nextPingAt = nextBatchAt
        break
      }
      cursor = (cursor + 1) % suspicions.count
      if suspicions[cursor].nextPingAt <= now {
        suspicions[cursor].nextPingAt = nextPing(suspicions[cursor])
        batch.append(cursor)
      }
      nextPingAt = min(nextPingAt, suspicions[cursor].nextPingAt)
    }
    return batch
  }

  /// Returns the time since a suspect was first pinged.
  ///
  /// With more than ``pingCapacity`` suspects, this is the time since the member was first
  /// suspected.
  package func unansweredTime(_ index: Int, now: Instant) -> TimeAmount {
    let suspicion = suspicions[index]
    return now.since(
      count > Self.pingCapacity ? suspicion.firstSuspectedAt : suspicion.firstPingedAt ?? now
    )
  }

  /// Postpones all suspicions by the length of a process pause.
  mutating func shift(by length: TimeAmount) {
    for index in suspicions.indices {
      suspicions[index].firstSuspectedAt = suspicions[index].firstSuspectedAt.advanced(by: length)
      suspicions[index].secondSuspectedAt = suspicions[index].secondSuspectedAt?.advanced(
        by: length
      )
      suspicions[index].firstPingedAt = suspicions[index].firstPingedAt?.advanced(by: length)
      suspicions[index].dueAt = suspicions[index].dueAt.advanced(by: length)
    }
    recomputeBounds()
  }

  /// Recomputes the earliest deadline and the start of the oldest suspicion.
  ///
  /// - Complexity: O(suspicions).
  package mutating func recomputeBounds() {
    dueAt = suspicions.reduce(.never) { min($0, $1.dueAt) }
    oldestSuspectedAt = suspicions.reduce(.never) { min($0, $1.firstSuspectedAt) }
  }

  /// When the oldest suspicion began; nil if there are none.
  ///
  /// Suspicions removed since the last ``recomputeBounds()`` still count.
  package var earliestStart: Instant? { suspicions.isEmpty ? nil : oldestSuspectedAt }
}
