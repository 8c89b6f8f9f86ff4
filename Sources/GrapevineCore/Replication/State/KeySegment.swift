/// One part of a ``KeyTable``: a small hash table with open addressing and linear probing.
struct KeySegment: Sendable {
  /// An entry's position, and 32 bits of its key's hash.
  ///
  /// With the hash bits, the table can skip other keys or grow without reading keys from the log.
  struct Cell: Sendable {
    let tag: UInt32
    var position: EntryLog.Position

    static var empty: Cell { Cell(tag: 0, position: EntryLog.Position(rawValue: .max)) }

    var isEmpty: Bool { position.rawValue == .max }
  }

  private(set) var cells: [Cell] = []
  private var count: Int = 0

  private static var minimumSize: Int { 8 }

  init() {}

  /// Creates a segment of the occupied cells whose tags it `includes`.
  init(_ source: [Cell], includes: (UInt32) -> Bool = { _ in true }) {
    func forEachCell(_ body: (Cell) -> Void) {
      var index: Int = 0
      while index < source.count {
        if !source[index].isEmpty, includes(source[index].tag) { body(source[index]) }
        index += 1
      }
    }
    forEachCell { _ in count += 1 }
    guard count > 0 else { return }
    var size = Self.minimumSize
    while size * 5 < count * 8 { size *= 2 }
    cells = Array(repeating: .empty, count: size)
    forEachCell { cell in cells[probe(cell.tag) { _ in false }] = cell }
  }

  @inline(__always)
  func find(_ tag: UInt32, where isMatch: (EntryLog.Position) -> Bool) -> EntryLog.Position? {
    guard count > 0, case let cell = cells[probe(tag, isMatch)], !cell.isEmpty else { return nil }
    return cell.position
  }

  /// Stores a cell, and returns the position of the matching one that it replaces.
  @inline(__always)
  mutating func put(_ cell: Cell, where isMatch: (EntryLog.Position) -> Bool) -> EntryLog.Position?
  {
    if cells.isEmpty { cells = Array(repeating: .empty, count: Self.minimumSize) }
    let previous = exchange(&cells[probe(cell.tag, isMatch)], with: cell)
    guard previous.isEmpty else { return previous.position }
    count += 1
    if count * 4 > cells.count * 3 { self = KeySegment(cells) }
    return nil
  }

  /// Removes a cell, and moves up those that it had displaced.
  mutating func remove(_ cell: Cell) {
    let mask = cells.count - 1
    var hole = probe(cell.tag) { $0 == cell.position }
    var index = (hole + 1) & mask
    while !cells[index].isEmpty {
      if (index - home(of: cells[index].tag)) & mask >= (index - hole) & mask {
        (cells[hole], hole) = (cells[index], index)
      }
      index = (index + 1) & mask
    }
    cells[hole] = .empty
    count -= 1
    if cells.count > 8 * count + Self.minimumSize { self = KeySegment(cells) }
  }

  /// Uses the high bits of the tag, because the low ones have chosen the segment.
  @inline(__always)
  private func home(of tag: UInt32) -> Int { (Int(tag) &* cells.count) >> 32 }

  /// Returns the index of the matching cell, or of the empty one that would take its tag.
  @inline(__always)
  private func probe(_ tag: UInt32, _ isMatch: (EntryLog.Position) -> Bool) -> Int {
    var index = home(of: tag)
    while case let cell = cells[index], !cell.isEmpty, cell.tag != tag || !isMatch(cell.position) {
      index = (index + 1) & (cells.count - 1)
    }
    return index
  }
}
