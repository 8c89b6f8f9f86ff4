/// A copy of one member's entries, which can be searched after the engine is unlocked.
package struct EntrySnapshot: Sendable {
  package let member: MemberID
  let state: VersionedState

  fileprivate func liveKeys(after version: Version, withPrefix prefix: String = "") -> [String] {
    var keys: [String] = []
    state.forEach(after: version) { entry in
      guard !entry.isDeleted, !entry.isReserved else { return true }
      if case let key = entry.key, key.utf8.starts(with: prefix.utf8) { keys.append(key) }
      return true
    }
    return keys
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
  private var searchCount: Int = 0
  /// Sorted lists of keys, each less than half as long as the one before; some keys are deleted.
  private var runs: [[String]] = []

  package init() {}

  /// Returns the live entries whose keys start with `prefix`, sorted by key.
  ///
  /// - Complexity: O((matches + changes) × log(entries)), amortized.
  package mutating func entries(withPrefix prefix: String, in snapshot: EntrySnapshot) -> [Entry] {
    searchCount += 1
    var keys: [String] = []
    if searchCount <= Self.scanLimit {
      keys = snapshot.liveKeys(after: 0, withPrefix: prefix)
    } else {
      catchUp(with: snapshot)
      for run in runs {
        let start = run.partitionPoint { !Self.precedes($0, prefix) }
        keys += run[start...].prefix { $0.utf8.starts(with: prefix.utf8) }
      }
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
    var run = snapshot.liveKeys(after: version)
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
    first.utf8.lexicographicallyPrecedes(second.utf8)
  }
}
