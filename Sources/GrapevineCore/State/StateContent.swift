import GrapevineHashing

/// The storage behind a ``VersionedState``: its entries, key index and compaction bound.
///
/// A log stores the entries in ascending version order, and a hash table finds them by key.
/// Overwriting an entry leaves a vacant position, and the log is rewritten when most of it is
/// vacant, so each change costs amortized O(1).
struct StateContent: Sendable {
  var compacted: Version = 0
  var horizon: Version = 0
  private(set) var tombstoneCount = 0
  /// A lower bound for tombstones: all of them have a higher version.
  private var tombstoneFloor: Version = 0
  private(set) var log = EntryLog()
  private var table: KeyTable

  init(hash: SipHash) {
    table = KeyTable(hash: hash)
  }

  /// The memory in use, in bytes.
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
  var middleTombstone: Version? {
    var rest = (tombstoneCount + 1) / 2
    guard rest > 0 else { return nil }
    var place = log.first(after: tombstoneFloor)
    while let here = place {
      if log.isDeleted(here) { rest -= 1 }
      if rest == 0 { return log[here].version }
      place = log.next(after: here)
    }
    return nil
  }

  mutating func put(_ entry: StoredEntry) {
    index(log.append(entry), entry.header, entry.bytes.span)
    rewriteIfWasteful()
  }

  /// Stores the entry that `header` locates in `bytes`.
  mutating func put(_ header: EntryHeader, _ bytes: Span<UInt8>) {
    index(log.append(header, bytes), header, bytes)
    rewriteIfWasteful()
  }

  /// Removes a key and returns its entry.
  mutating func remove(_ key: Span<UInt8>, _ range: Range<Int>) -> StoredEntry? {
    guard let place = table.remove(key, range, in: log) else { return nil }
    let removed = log[place]
    vacate(place)
    rewriteIfWasteful()
    return removed
  }

  /// Drops the tombstones with versions up to `bound`.
  ///
  /// - Complexity: O(log(entries)), plus amortized O(1) per entry ever stored. Peers choose the
  ///   bound, so the scan resumes where it stopped and never revisits an entry.
  mutating func adopt(compacted bound: Version) {
    compacted = bound
    guard tombstoneCount > 0, bound > tombstoneFloor else { return }
    var place = log.first(after: tombstoneFloor)
    tombstoneFloor = bound
    while let here = place {
      place = log.next(after: here)
      guard log.isDeleted(here) else { continue }
      let entry = log[here]
      guard entry.version <= bound else {
        tombstoneFloor = entry.version - 1
        break
      }
      _ = table.remove(entry.bytes.span, entry.header.key, in: log)
      vacate(here)
    }
    rewriteIfWasteful()
  }

  /// Keeps only the entries that satisfy `isKept`, then appends `added`, whose versions are higher.
  mutating func replace(keeping isKept: (StoredEntry) -> Bool, adding added: EntryLog) {
    var place = log.first()
    while let here = place {
      place = log.next(after: here)
      if !isKept(log[here]) { log.vacate(here) }
    }
    log.append(contentsOf: added)
    table.removeAll(reserving: log.entryCount)
    tombstoneCount = 0
    tombstoneFloor = 0
    place = log.first()
    while let here = place {
      let entry = log[here]
      index(here, entry.header, entry.bytes.span)
      place = log.next(after: here)
    }
    rewriteIfWasteful()
  }

  /// Maps a new entry's key to `position`, and removes the key's previous entry.
  private mutating func index(
    _ place: EntryLog.Place,
    _ header: EntryHeader,
    _ bytes: Span<UInt8>
  ) {
    if header.isDeleted { tombstoneCount += 1 }
    if let earlier = table.replace(bytes, header.key, place, in: log) { vacate(earlier) }
  }

  private mutating func vacate(_ place: EntryLog.Place) {
    if log.isDeleted(place) { tombstoneCount -= 1 }
    log.vacate(place)
  }

  private mutating func rewriteIfWasteful() {
    guard log.isWasteful || table.isSparse(for: log.entryCount) else { return }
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
    log.forEachPlace { here in
      let entry = log[here]
      if table.find(entry.bytes.span, entry.header.key, in: log) != here {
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
