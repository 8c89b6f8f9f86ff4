import GrapevineHashing

/// The storage behind a ``VersionedState``: its entries, key index and compaction bound.
///
/// A log stores the entries in ascending version order, and a hash table finds them by key.
/// Overwriting an entry leaves a vacant position, and later changes repack the log a little at a
/// time.
struct StateContent: Sendable {
  var compacted: Version = 0
  var horizon: Version = 0
  var updatedAt: Version = 0
  /// The state that readers see while an update is incomplete; at most one.
  var held: ContiguousArray<VersionedState> = []
  var zone: String?
  private(set) var tombstoneCount = 0
  /// An exclusive lower bound on the versions of all tombstones.
  private var tombstoneFloor: Version = 0
  private(set) var log = EntryLog()
  private var table: KeyTable

  init(hash: SipHash) {
    table = KeyTable(hash: hash)
  }

  /// The memory in use, in bytes.
  @inline(__always)
  var footprint: Int { log.footprint + table.footprint }

  /// Returns the entry for `key`, which may be a tombstone.
  func find(_ key: Span<UInt8>, _ range: Range<Int>) -> StoredEntry? {
    table.find(key, range, in: log).map { log[$0] }
  }
}

extension StateContent {
  mutating func put(_ entry: StoredEntry) {
    addToIndex(log.append(entry), entry.header, entry.bytes.span)
    repackIfNeeded()
  }

  /// Stores the entry that `header` locates in `bytes`.
  mutating func put(_ header: EntryHeader, _ bytes: Span<UInt8>) {
    addToIndex(log.append(header, bytes), header, bytes)
    repackIfNeeded()
  }

  /// Removes a key and returns its entry.
  mutating func remove(_ key: Span<UInt8>, _ range: Range<Int>) -> StoredEntry? {
    guard let position = table.find(key, range, in: log) else { return nil }
    let removed = log[position]
    remove(removed, at: position)
    repackIfNeeded()
    return removed
  }

  /// Drops the tombstones with versions up to `bound`.
  ///
  /// - Complexity: O(log(entries)), plus amortized O(1) per entry ever stored. Because peers
  ///   choose the bound, each call resumes the previous scan and never revisits an entry.
  mutating func adopt(compacted bound: Version) {
    compacted = bound
    guard tombstoneCount > 0, bound > tombstoneFloor else { return }
    var position = log.first(after: tombstoneFloor)
    tombstoneFloor = bound
    while let current = log.firstTombstone(from: position) {
      position = log.next(after: current)
      let entry = log[current]
      guard entry.version <= bound else {
        tombstoneFloor = entry.version - 1
        break
      }
      remove(entry, at: current)
    }
    repackIfNeeded()
  }

  /// Removes the `dropped` entries, then appends `added`.
  ///
  /// The added entries must have higher versions than the kept entries.
  mutating func replace(dropping dropped: [EntryLog.Position], adding added: EntryLog) {
    for position in dropped { remove(log[position], at: position) }
    let lastKept = log.lastPosition
    log.append(contentsOf: added)
    tombstoneFloor = 0
    var position = lastKept.map(log.next(after:)) ?? log.first()
    while let current = position {
      let entry = log[current]
      addToIndex(current, entry.header, entry.bytes.span)
      position = log.next(after: current)
    }
    repackIfNeeded()
  }

  /// Maps a new entry's key to `position`, and removes the key's previous entry.
  private mutating func addToIndex(
    _ position: EntryLog.Position,
    _ header: EntryHeader,
    _ bytes: Span<UInt8>
  ) {
    if header.isDeleted { tombstoneCount += 1 }
    if let previous = table.replace(bytes, header.key, position, in: log) { vacate(previous) }
  }

  private mutating func remove(_ entry: StoredEntry, at position: EntryLog.Position) {
    table.remove(entry, at: position)
    vacate(position)
  }

  private mutating func vacate(_ position: EntryLog.Position) {
    if log.isDeleted(position) { tombstoneCount -= 1 }
    log.vacate(position)
  }

  private mutating func repackIfNeeded() {
    if log.needsRepacking { log.repack { table.move($0, from: $1, to: $2) } }
  }
}

extension StateContent: SelfVerifying {
  /// Throws if the counts, entry order or key table are inconsistent; O(entries).
  func verifyInvariants() throws(BrokenInvariant) {
    try log.verifyInvariants()
    try require(table.count == log.entryCount, "\(table.count) keys for \(log.entryCount) entries")
    var tombstones = 0
    var broken: String?
    log.forEachPosition { current in
      let entry = log[current]
      if table.find(entry.bytes.span, entry.header.key, in: log) != current {
        broken = "key \(entry.key) is not found in its place"
      }
      if entry.isDeleted, entry.version <= compacted {
        broken = "tombstone \(entry.version) outlived compaction at \(compacted)"
      }
      if entry.isDeleted { tombstones += 1 }
      if entry.isDeleted, entry.version <= tombstoneFloor {
        broken = "tombstone \(entry.version) lies below the lowest, \(tombstoneFloor)"
      }
    }
    if let broken { throw BrokenInvariant(broken) }
    try require(tombstones == tombstoneCount, "\(tombstones) are deleted, not \(tombstoneCount)")
  }
}
