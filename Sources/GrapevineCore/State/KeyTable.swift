import GrapevineHashing

/// A hash table that maps each key to the position of its entry in an ``EntryLog``.
///
/// It uses open addressing with linear probing. The hash is SipHash with a secret key, so a peer
/// can't choose keys that collide.
struct KeyTable: Sendable {
  private let hash: SipHash
  private var cells: [Cell] = []
  /// The number of cells that are occupied or marked as removed.
  private var usedCount = 0

  /// A position and half of its key's hash, which avoids reading keys when probing or growing.
  private struct Cell: Sendable {
    var tag: UInt32
    /// The position plus one; zero marks an empty cell, and `UInt32.max` a removed one.
    var number: UInt32

    static let empty = Cell(tag: 0, number: 0)
    static let removed = Cell(tag: 0, number: .max)

    init(tag: UInt32, number: UInt32) {
      self.tag = tag
      self.number = number
    }

    init(tag: UInt32, _ place: EntryLog.Place) {
      self.init(tag: tag, number: place.rawValue + 1)
    }

    var isEmpty: Bool { number == 0 }
    var isRemoved: Bool { number == .max }
    var place: EntryLog.Place { EntryLog.Place(rawValue: number - 1) }
  }

  private static let sizeMinimum = 8

  init(hash: SipHash) {
    self.hash = hash
  }

  /// The memory in use, in bytes.
  var footprint: Int { MemoryLayout<Cell>.stride * cells.count }

  /// Returns whether the table is far larger than `count` keys need.
  func isSparse(for count: Int) -> Bool { cells.count > 16 * count + 2 * Self.sizeMinimum }
}

extension KeyTable {
  func find(_ key: Span<UInt8>, _ range: Range<Int>, in log: EntryLog) -> EntryLog.Place? {
    index(of: key, range, tag(of: key, range), in: log).map { cells[$0].place }
  }

  /// Maps a key of `log` to `position` and returns its previous position, if any.
  mutating func replace(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    _ place: EntryLog.Place,
    in log: EntryLog
  ) -> EntryLog.Place? {
    let cell = Cell(tag: tag(of: key, range), place)
    if let index = index(of: key, range, cell.tag, in: log) {
      let earlier = cells[index].place
      cells[index] = cell
      return earlier
    }
    if (usedCount + 1) * 4 > cells.count * 3 { grow(for: log.entryCount) }
    insert(cell)
    return nil
  }

  /// Removes a key and returns its position.
  mutating func remove(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    in log: EntryLog
  ) -> EntryLog.Place? {
    guard let index = index(of: key, range, tag(of: key, range), in: log) else { return nil }
    let place = cells[index].place
    cells[index] = .removed
    return place
  }

  /// Removes all keys and reserves capacity for `count` keys.
  mutating func removeAll(reserving count: Int) {
    cells = []
    usedCount = 0
    guard count > 0 else { return }
    var size = Self.sizeMinimum
    while size < 2 * count { size *= 2 }
    cells = [Cell](repeating: .empty, count: size)
  }

  /// Rebuilds the table from `log`, whose keys must be unique.
  mutating func rebuild(for log: EntryLog) {
    removeAll(reserving: log.entryCount)
    log.forEachPlace { place in
      let entry = log[place]
      insert(Cell(tag: tag(of: entry.bytes.span, entry.header.key), place))
    }
  }

  private mutating func grow(for count: Int) {
    let old = cells
    removeAll(reserving: count)
    for cell in old where !cell.isEmpty && !cell.isRemoved { insert(cell) }
  }

  private mutating func insert(_ cell: Cell) {
    let mask = cells.count - 1
    var index = Int(cell.tag) & mask
    while !cells[index].isEmpty { index = (index + 1) & mask }
    cells[index] = cell
    usedCount += 1
  }

  /// Returns the index of a key's cell; the keys themselves are stored in `log`.
  private func index(
    of key: Span<UInt8>,
    _ range: Range<Int>,
    _ tag: UInt32,
    in log: EntryLog
  ) -> Int? {
    guard !cells.isEmpty else { return nil }
    let mask = cells.count - 1
    var index = Int(tag) & mask
    while !cells[index].isEmpty {
      let cell = cells[index]
      if cell.tag == tag, !cell.isRemoved, log.hasKey(key, range, at: cell.place) { return index }
      index = (index + 1) & mask
    }
    return nil
  }

  private func tag(of key: Span<UInt8>, _ range: Range<Int>) -> UInt32 {
    UInt32(truncatingIfNeeded: hash.hash(key, range))
  }
}
