import GrapevineHashing

/// A hash table that maps each key to the position of its entry in an ``EntryLog``.
///
/// It grows and shrinks by one small segment at a time (linear hashing; Litwin, 1980). So no change
/// visits all keys, and copies share the unchanged segments. The hash is SipHash with a secret key,
/// so a peer can't choose keys that collide.
struct KeyTable: Sendable {
  private let hash: SipHash
  /// The first segment is apart, so that a small table takes one allocation.
  private var head: KeySegment = KeySegment()
  private var tail: [KeySegment] = []
  private var keyCount: UInt32 = 0
  private var cellCount: UInt32 = 0

  /// The average number of keys in a segment.
  private static var load: ClosedRange<Int> { 160...640 }

  init(hash: SipHash) {
    self.hash = hash
  }

  var count: Int { Int(keyCount) }
  /// The memory in use, in bytes.
  var footprint: Int { MemoryLayout<KeySegment.Cell>.stride * Int(cellCount) }

  func find(_ key: Span<UInt8>, _ range: Range<Int>, in log: EntryLog) -> EntryLog.Position? {
    guard count > 0 else { return nil }
    let tag = tag(of: key, range)
    return self[segment(of: tag)].find(tag) { log.hasKey(key, range, at: $0) }
  }

  /// Maps a key to `position` in `log`, and returns the key's previous position, if any.
  mutating func replace(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    _ position: EntryLog.Position,
    in log: EntryLog
  ) -> EntryLog.Position? {
    let cell = KeySegment.Cell(tag: tag(of: key, range), position: position)
    let previous = change(segment(of: cell.tag)) { $0.put(cell) { log.hasKey(key, range, at: $0) } }
    guard previous == nil else { return previous }
    keyCount += 1
    if count > Self.load.upperBound * (tail.count + 1) { splitSegment() }
    return nil
  }

  mutating func move(_ entry: StoredEntry, from old: EntryLog.Position, to new: EntryLog.Position) {
    let cell = KeySegment.Cell(tag: tag(of: entry.bytes.span, entry.header.key), position: new)
    _ = change(segment(of: cell.tag)) { $0.put(cell) { $0 == old } }
  }

  mutating func remove(_ entry: StoredEntry, at position: EntryLog.Position) {
    let cell = KeySegment.Cell(tag: tag(of: entry.bytes.span, entry.header.key), position: position)
    change(segment(of: cell.tag)) { $0.remove(cell) }
    keyCount -= 1
    if count < Self.load.lowerBound * tail.count { mergeLastSegment() }
  }

  private func tag(of key: Span<UInt8>, _ range: Range<Int>) -> UInt32 {
    UInt32(truncatingIfNeeded: hash.hash(key, range))
  }
}

// MARK: Segments

extension KeyTable {
  /// The highest bit of a segment's index, which tells the last segment from its sibling.
  private var splitBit: Int { 1 &<< (Int.bitWidth - 1 - tail.count.leadingZeroBitCount) }

  @inline(__always)
  private func segment(of tag: UInt32) -> Int {
    guard !tail.isEmpty else { return 0 }
    let index = Int(tag) & (2 * splitBit - 1)
    return index > tail.count ? index - splitBit : index
  }

  @inline(__always)
  private mutating func change<Result>(_ index: Int, _ body: (inout KeySegment) -> Result) -> Result
  {
    cellCount -= UInt32(self[index].cells.count)
    defer { cellCount += UInt32(self[index].cells.count) }
    return index == 0 ? body(&head) : body(&tail[index - 1])
  }

  private subscript(index: Int) -> KeySegment {
    @inline(__always) get { index == 0 ? head : tail[index - 1] }
  }

  private mutating func splitSegment() {
    tail.append(KeySegment())
    let bit = splitBit
    let cells = self[tail.count - bit].cells
    for index in [tail.count - bit, tail.count] {
      change(index) {
        $0 = KeySegment(cells) { Int($0) & bit == index & bit }
      }
    }
  }

  private mutating func mergeLastSegment() {
    let cells = change(tail.count) { exchange(&$0, with: KeySegment()).cells }
    change(tail.count - splitBit) { $0 = KeySegment($0.cells + cells) }
    tail.removeLast()
    tail.releaseSpareCapacity()
  }
}
