/// A copy of one member's entries, which can be searched after the engine is unlocked.
package struct EntrySnapshot: Sendable {
  package let member: MemberID
  let state: VersionedState

  package var count: Int { state.liveCount }

  /// Returns the entry of `key`, or a tombstone if there is none.
  package func entry(_ key: String) -> Entry {
    state.find(key)?.entry ?? Entry(key: key, value: [], version: 0, isDeleted: true)
  }

  fileprivate func mapLiveEntries<Result>(
    after version: Version,
    _ transform: (StoredEntry) -> Result?
  ) -> [Result] {
    var results: [Result] = []
    state.forEach(after: version) { entry in
      if !entry.isDeleted, !entry.isReserved, let result = transform(entry) {
        results.append(result)
      }
      return true
    }
    return results
  }
}

/// Finds one member's entries by the prefix of their keys.
///
/// Each search first indexes the keys that have changed since the last, so writes cost nothing.
package struct PrefixIndex: Sendable {
  /// The number of searches that scan all keys, because a few scans cost less than an index.
  package static let scanLimit: Int = 4

  private var member: MemberID?
  private var version: Version = 0
  private var searchCount: Int
  /// Sorted lists of keys, each less than half as long as the one before; some keys are deleted.
  private var runs: [[String]] = []

  /// Creates an index, which skips the scans if it `expectsMany` searches.
  package init(expectsMany: Bool = false) { searchCount = expectsMany ? Self.scanLimit : 0 }

  /// Returns the live entries whose keys start with `prefix`, in any order.
  ///
  /// - Complexity: O((matches + changes) × log(entries)), amortized.
  package mutating func entries(withPrefix prefix: String, in snapshot: EntrySnapshot) -> [Entry] {
    searchCount += 1
    guard searchCount > Self.scanLimit else {
      let bytes = Array(prefix.utf8)
      return snapshot.mapLiveEntries(after: 0) {
        $0.bytes[$0.header.key].starts(with: bytes) ? $0.entry : nil
      }
    }
    catchUp(with: snapshot)
    var keys: [String] = []
    for run in runs {
      let start = run.partitionPoint { !Self.precedes($0, prefix) }
      keys += run[start...].prefix { $0.utf8.starts(with: prefix.utf8) }
    }
    return Self.distinct(keys).compactMap { key in
      snapshot.state.find(key).flatMap { $0.isDeleted ? nil : $0.entry }
    }
  }

  private mutating func catchUp(with snapshot: EntrySnapshot) {
    let isMostlyDeleted = runs.first?.count ?? 0 > 2 * snapshot.state.liveCount
    if snapshot.member != member || snapshot.state.version < version || isMostlyDeleted {
      (member, version, runs) = (snapshot.member, 0, [])
    }
    var run = snapshot.mapLiveEntries(after: version) { $0.key }
    version = snapshot.state.version
    guard !run.isEmpty else { return }
    while let last = runs.last, last.count <= 2 * run.count { run += runs.removeLast() }
    runs.append(Self.distinct(run))
  }

  private static func distinct(_ keys: [String]) -> [String] {
    keys.sorted(by: precedes).reduce(into: []) { distinct, key in
      if distinct.last?.hasSameBytes(as: key) != true { distinct.append(key) }
    }
  }

  private static func precedes(_ first: String, _ second: String) -> Bool {
    first.compareBytes(with: second) < 0
  }
}
