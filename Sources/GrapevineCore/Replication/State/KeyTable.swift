import GrapevineHashing

/// A hash table that maps each key to the position of its entry in an ``EntryLog``.
///
/// It uses open addressing with linear probing. The hash is SipHash with a secret key, so a peer
/// can't choose keys that collide.
struct KeyTable: Sendable {
  private let hash: SipHash
  private var cells: PagedArray<Cell> = PagedArray()
  /// The number of cells that are occupied or marked as removed.
  private var usedCount = 0

  /// An entry's position, and 32 bits of its key's hash.
  ///
  /// With the hash bits, the table can skip other keys or grow without reading keys from the log.
  private struct Cell: Sendable {
    var tag: UInt32
    /// The position plus one; zero marks an empty cell, and `UInt32.max` a removed one.
    var encodedPosition: UInt32

    static let empty = Cell(tag: 0, encodedPosition: 0)
    static let removed = Cell(tag: 0, encodedPosition: .max)

    init(tag: UInt32, encodedPosition: UInt32) {
      self.tag = tag
      self.encodedPosition = encodedPosition
    }

    init(tag: UInt32, _ position: EntryLog.Position) {
      self.init(tag: tag, encodedPosition: position.rawValue + 1)
    }

    var isEmpty: Bool { encodedPosition == 0 }
    var isRemoved: Bool { encodedPosition == .max }
    var position: EntryLog.Position { EntryLog.Position(rawValue: encodedPosition - 1) }
  }

  private static let minimumSize = 8

  init(hash: SipHash) {
    self.hash = hash
  }

  /// The memory in use, in bytes.
  var footprint: Int { MemoryLayout<Cell>.stride * cells.count }

  /// Returns whether the table is far larger than `count` keys need.
  func isSparse(for count: Int) -> Bool { cells.count > 16 * count + 2 * Self.minimumSize }
}

extension KeyTable {
  func find(_ key: Span<UInt8>, _ range: Range<Int>, in log: EntryLog) -> EntryLog.Position? {
    guard cells.count > 0 else { return nil }
    return probe(for: key, range, tag(of: key, range), in: log).position
  }

  /// Maps a key to `position` in `log`, and returns the key's previous position, if any.
  mutating func replace(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    _ position: EntryLog.Position,
    in log: EntryLog
  ) -> EntryLog.Position? {
    let cell = Cell(tag: tag(of: key, range), position)
    if cells.count == 0 { grow(for: log.entryCount) }
    let (index, previous) = probe(for: key, range, cell.tag, in: log)
    cells[index] = cell
    if previous == nil { usedCount += 1 }
    if usedCount * 4 > cells.count * 3 { grow(for: log.entryCount) }
    return previous
  }

  /// Removes a key and returns its position.
  mutating func remove(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    in log: EntryLog
  ) -> EntryLog.Position? {
    guard cells.count > 0 else { return nil }
    let (index, position) = probe(for: key, range, tag(of: key, range), in: log)
    if position != nil { cells[index] = .removed }
    return position
  }

  /// Removes all keys and reserves capacity for `count` keys.
  mutating func removeAll(reserving count: Int) {
    cells = PagedArray()
    usedCount = 0
    guard count > 0 else { return }
    var size = Self.minimumSize
    while size < 2 * count { size *= 2 }
    cells = PagedArray(repeating: .empty, count: size)
  }

  /// Rebuilds the table from `log`, whose keys must be unique.
  mutating func rebuild(for log: EntryLog) {
    removeAll(reserving: log.entryCount)
    log.forEachPosition { position in
      let entry = log[position]
      insert(Cell(tag: tag(of: entry.bytes.span, entry.header.key), position))
    }
  }

  private mutating func grow(for count: Int) {
    let old = cells
    removeAll(reserving: count)
    for index in 0..<old.count {
      let cell = old[index]
      if !cell.isEmpty, !cell.isRemoved { insert(cell) }
    }
  }

  @inline(__always)
  private mutating func insert(_ cell: Cell) {
    let mask = cells.count - 1
    var index = Int(cell.tag) & mask
    while !cells[index].isEmpty { index = (index + 1) & mask }
    cells[index] = cell
    usedCount += 1
  }

  /// Returns a key's cell and its position in `log`, or the empty cell that the key would take.
  @inline(__always)
  private func probe(
    for key: Span<UInt8>,
    _ range: Range<Int>,
    _ tag: UInt32,
    in log: EntryLog
  ) -> (index: Int, position: EntryLog.Position?) {
    let mask = cells.count - 1
    var index = Int(tag) & mask
    while case let cell = cells[index], !cell.isEmpty {
      if cell.tag == tag, !cell.isRemoved, log.hasKey(key, range, at: cell.position) {
        return (index, cell.position)
      }
      index = (index + 1) & mask
    }
    return (index, nil)
  }

  private func tag(of key: Span<UInt8>, _ range: Range<Int>) -> UInt32 {
    UInt32(truncatingIfNeeded: hash.hash(key, range))
  }
}
