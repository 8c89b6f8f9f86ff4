import GrapevineHashing

/// The storage behind a ``VersionedState``: its entries, key index and compaction bound.
///
/// A log stores the entries in ascending version order, and a hash table finds them by key.
/// Overwriting an entry leaves a vacant position, and the log is rewritten when most of it is
/// vacant, so each change costs amortized O(1).
struct StateContent: Sendable {
  var compacted: Version = 0
  var horizon: Version = 0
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
  /// The version of the median tombstone; the lower median if their number is even.
  ///
  /// - Complexity: O(log(entries)), plus the entries skipped. If ``adopt(compacted:)`` follows each
  ///   call, an entry is visited only twice.
  var medianTombstone: Version? {
    var remaining = (tombstoneCount + 1) / 2
    guard remaining > 0 else { return nil }
    var position = log.first(after: tombstoneFloor)
    while let current = position {
      if log.isDeleted(current) { remaining -= 1 }
      if remaining == 0 { return log[current].version }
      position = log.next(after: current)
    }
    return nil
  }

  mutating func put(_ entry: StoredEntry) {
    addToIndex(log.append(entry), entry.header, entry.bytes.span)
    rewriteIfNeeded()
  }

  /// Stores the entry that `header` locates in `bytes`.
  mutating func put(_ header: EntryHeader, _ bytes: Span<UInt8>) {
    addToIndex(log.append(header, bytes), header, bytes)
    rewriteIfNeeded()
  }

  /// Removes a key and returns its entry.
  mutating func remove(_ key: Span<UInt8>, _ range: Range<Int>) -> StoredEntry? {
    guard let position = table.remove(key, range, in: log) else { return nil }
    let removed = log[position]
    vacate(position)
    rewriteIfNeeded()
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
    while let current = position {
      position = log.next(after: current)
      guard log.isDeleted(current) else { continue }
      let entry = log[current]
      guard entry.version <= bound else {
        tombstoneFloor = entry.version - 1
        break
      }
      _ = table.remove(entry.bytes.span, entry.header.key, in: log)
      vacate(current)
    }
    rewriteIfNeeded()
  }

  /// Keeps only the entries that satisfy `isKept`, then appends `added`.
  ///
  /// The added entries must have higher versions than the kept entries.
  mutating func replace(keeping isKept: (StoredEntry) -> Bool, adding added: EntryLog) {
    var position = log.first()
    while let current = position {
      position = log.next(after: current)
      if !isKept(log[current]) { log.vacate(current) }
    }
    log.append(contentsOf: added)
    table.removeAll(reserving: log.entryCount)
    tombstoneCount = 0
    tombstoneFloor = 0
    position = log.first()
    while let current = position {
      let entry = log[current]
      addToIndex(current, entry.header, entry.bytes.span)
      position = log.next(after: current)
    }
    rewriteIfNeeded()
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

  private mutating func vacate(_ position: EntryLog.Position) {
    if log.isDeleted(position) { tombstoneCount -= 1 }
    log.vacate(position)
  }

  private mutating func rewriteIfNeeded() {
    guard log.needsRewrite || table.isSparse(for: log.entryCount) else { return }
    log.rewrite()
    table.rebuild(for: log)
  }
}

extension StateContent: SelfVerifying {
  /// Throws if the counts, entry order or key table are inconsistent; O(entries).
  func verifyInvariants() throws(BrokenInvariant) {
    try log.verifyInvariants()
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
