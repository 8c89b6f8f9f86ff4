import GrapevineCore

/// A violated invariant in a history.
struct HistoryFailure: Error, CustomStringConvertible {
  var description: String
}

/// Checks one replica's invariants after each step, as a reader would observe them.
///
/// With m as the replica's version and c as its compaction bound:
/// - m and c never decrease;
/// - the owner wrote every stored entry, with that value and version, and the version is ≤ m;
/// - every stored tombstone has a version above c;
/// - a key that the owner last changed at a version ≤ m matches the owner's: it has its last value,
///   or is absent or deleted;
/// - a state that claims to be complete equals the owner's state at m;
/// - a live key stays live unless the owner has since deleted it at a version ≤ m;
/// - a key's version never decreases, and a deleted key never reappears with an older version;
/// - replaying the change log reproduces the state that readers see.
struct ReplicaWatch {
  private(set) var progress = Progress.none
  /// The visible version of each key, or zero if the key is not visible.
  private var shown = [Version](repeating: 0, count: OwnerModel.keys.count)
  /// For each key, the highest version that must never become visible again.
  private var gone = [Version](repeating: 0, count: OwnerModel.keys.count)
  /// The state as rebuilt from the change log alone.
  private var heard: [String: [UInt8]] = [:]
}

extension ReplicaWatch {
  /// Checks the state after a step, and the changes that the step reported.
  mutating func check(
    _ state: VersionedState,
    against owner: OwnerModel,
    changes: [VisibleChange],
    isAtOnce: Bool = false
  ) throws {
    state.checkInvariants()
    let now = state.progress
    guard now.version >= progress.version, now.compacted >= progress.compacted else {
      throw HistoryFailure(description: "went back from \(progress) to \(now)")
    }
    progress = now
    let held = Self.content(of: state)
    for key in held.indices { try check(key, held[key], against: owner) }
    // Avoid the state's own completeness check: a mutation may break it, and must be caught.
    if state.version >= state.horizon {
      let expected = owner.content(at: now.version, compacted: now.compacted)
      guard zip(held, expected).allSatisfy({ $0?.version == $1?.version }) else {
        throw HistoryFailure(description: "is not whole at \(now)")
      }
    }
    try listen(to: changes, Self.content(of: state.visible), isAtOnce: isAtOnce)
  }

  static func content(of state: VersionedState) -> [StoredEntry?] {
    var held = [StoredEntry?](repeating: nil, count: OwnerModel.keys.count)
    state.forEach { entry in
      held[OwnerModel.index(of: entry)] = entry
      return true
    }
    return held
  }

  private mutating func check(_ key: Int, _ entry: StoredEntry?, against owner: OwnerModel) throws {
    func fail(_ what: String) -> HistoryFailure {
      HistoryFailure(
        description: "\(OwnerModel.keys[key]) \(what): \(entry.map { "\($0.entry)" } ?? "nothing") "
          + "at \(progress), shown \(shown[key]), gone \(gone[key])"
      )
    }
    if let entry {
      guard entry.version <= progress.version else { throw fail("lies above the version") }
      let written = owner.operation(key, at: entry.version)
      guard written?.value == (entry.isDeleted ? nil : entry.value), written != nil else {
        throw fail("was never written so")
      }
      guard !entry.isDeleted || entry.version > progress.compacted else {
        throw fail("is a tombstone that outlived compaction")
      }
    }
    let live = entry.flatMap { $0.isDeleted ? nil : $0.version }
    if let last = owner.last(key, through: progress.version), last == owner.operations[key].last,
      live != (last.isDeletion ? nil : last.version)
    {
      throw fail("is not as the owner left it at \(last.version)")
    }
    if let live {
      guard live > gone[key] else { throw fail("came back") }
      guard live >= shown[key] else { throw fail("went back") }
      shown[key] = live
    } else if shown[key] > 0 {
      guard
        let deletion = owner.deletion(of: key, after: shown[key], through: progress.version)
      else { throw fail("vanished") }
      gone[key] = deletion
      shown[key] = 0
    }
  }

  private mutating func listen(
    to changes: [VisibleChange],
    _ held: [StoredEntry?],
    isAtOnce: Bool
  ) throws {
    for change in changes {
      switch change {
      case .set(let entry):
        guard !isAtOnce || heard[entry.key] != entry.value else {
          throw HistoryFailure(description: "\(entry) was told, and is nothing new")
        }
        heard[entry.key] = entry.value
      case .deleted(let key, let version):
        guard heard.removeValue(forKey: key) != nil, version <= progress.version else {
          throw HistoryFailure(description: "\(key) was told deleted at \(version)")
        }
      }
    }
    for (key, entry) in zip(OwnerModel.keys, held) {
      let value = entry.flatMap { $0.isDeleted ? nil : $0.value }
      guard heard[key] == value else {
        throw HistoryFailure(description: "what was told of \(key) is not what is held")
      }
    }
  }
}
