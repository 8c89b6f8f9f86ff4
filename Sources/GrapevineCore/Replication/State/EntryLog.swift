/// Stores a member's entries in pages, in ascending version order.
///
/// New entries are appended. Removing an entry leaves its position vacant. A page is freed as soon
/// as all its positions are vacant, and ``repack(_:)`` joins the remaining entries, page by page.
package struct EntryLog: Sendable {
  /// The page and index of an entry; valid until its page is repacked.
  package struct Position: Hashable, Sendable {
    let rawValue: UInt32

    /// The maximum number of pages that a position can address.
    static let pageLimit = 1 << 22 - 1

    init(rawValue: UInt32) {
      self.rawValue = rawValue
    }

    init(page: Int, index: Int) {
      rawValue = UInt32(page * EntryPage.positionLimit + index)
    }

    var page: Int { Int(rawValue) / EntryPage.positionLimit }
    var index: Int { Int(rawValue) % EntryPage.positionLimit }
  }

  package private(set) var entryCount = 0
  private var pages: ContiguousArray<EntryPage> = []
  /// The sum of the pages' sizes.
  private var size = 0
  /// The part of `size` that vacant positions and freed pages use.
  ///
  /// Freed pages stay in `pages`, because positions refer to pages by index.
  private var vacantSize = 0
  /// The number of pages that repacking has filled, and of the freed ones that follow them.
  private var repacked: (count: Int32, freedCount: Int32) = (0, 0)
  /// The number of bytes that repacking may copy; removals add to it.
  private var budget: Int32 = 0

  /// The number of wasted bytes that even the smallest log tolerates.
  private static let wasteAllowance = 256
  private static let minimumCapacity = 64
  /// The number of bytes that repacking copies for each byte that a removal wastes.
  private static var repackingPace: Int { 4 }

  package init() {}

  /// The number of pages that contain entries.
  package var pageCount: Int { pages.count { !$0.isVacant } }

  /// The memory in use, in bytes, including allocation overhead.
  package var footprint: Int {
    guard let last = pages.last else { return 0 }
    return size + last.capacity - last.bytes.count
  }

  /// The bytes that the entries use.
  var usedSize: Int { size - vacantSize }
}

// MARK: Reading

extension EntryLog {
  package subscript(position: Position) -> StoredEntry {
    pages[position.page].entry(at: position.index)
  }

  func isDeleted(_ position: Position) -> Bool { pages[position.page].isDeleted(position.index) }

  func hasKey(_ key: Span<UInt8>, _ range: Range<Int>, at position: Position) -> Bool {
    pages[position.page].hasKey(key, range, at: position.index)
  }

  /// Returns the position of the first entry with a version above `version`.
  ///
  /// - Complexity: O(log(entries)), plus the vacant positions skipped.
  package func first(after version: Version = 0) -> Position? {
    // The freed pages behind the repacked ones have no meaningful base.
    let isLater = unpackedIndex < pages.count && pages[unpackedIndex].base <= version
    var (lower, upper) = isLater ? (unpackedIndex + 1, pages.count) : (0, Int(repacked.count))
    while lower < upper {
      let middle = (lower + upper) / 2
      if pages[middle].base > version { upper = middle } else { lower = middle + 1 }
    }
    guard lower > 0 else { return firstPosition(from: 0, 0) }
    return firstPosition(from: lower - 1, pages[lower - 1].firstPosition(after: version))
  }

  /// Returns the first tombstone at or after `position`.
  func firstTombstone(from position: Position?) -> Position? {
    var position = position
    while let current = position, !isDeleted(current) {
      let isSkipped = pages[current.page].tombstoneCount == 0
      position = isSkipped ? firstPosition(from: current.page + 1, 0) : next(after: current)
    }
    return position
  }

  /// The entry with the highest version, which is always in the last page.
  package var last: StoredEntry? { lastPosition.map { self[$0] } }

  var lastPosition: Position? {
    let page = pages.count - 1
    guard page >= 0, let index = pages[page].lastEntry else { return nil }
    return Position(page: page, index: index)
  }

  /// Returns the position of the next entry after `position`; `position` may be vacant.
  package func next(after position: Position) -> Position? {
    firstPosition(from: position.page, position.index + 1)
  }

  /// Calls `body` with the entries above `version` in ascending order, until it returns false.
  package func forEach(after version: Version = 0, _ body: (StoredEntry) -> Bool) {
    var position = first(after: version)
    while let current = position, body(self[current]) { position = next(after: current) }
  }

  /// Calls `body` with the position of each entry, in ascending order.
  func forEachPosition(_ body: (Position) -> Void) {
    var position = first()
    while let current = position {
      body(current)
      position = next(after: current)
    }
  }

  private func firstPosition(from page: Int, _ index: Int) -> Position? {
    var page = page
    var index = index
    while page < pages.count {
      if let found = pages[page].firstEntry(from: index) {
        return Position(page: page, index: found)
      }
      page += 1
      index = 0
    }
    return nil
  }
}

// MARK: Changing

extension EntryLog {
  /// Appends the entry that `header` locates in `source`.
  ///
  /// The entry's version must be the highest so far.
  mutating func append(_ header: EntryHeader, _ source: Span<UInt8>) -> Position {
    let page = preparePage(for: header)
    let before = pages[page].size
    pages[page].append(header, source)
    return recordAppend(to: page, before)
  }

  /// Appends an entry, whose version must be the highest so far.
  package mutating func append(_ entry: StoredEntry) -> Position {
    let page = preparePage(for: entry.header)
    let before = pages[page].size
    pages[page].append(entry)
    return recordAppend(to: page, before)
  }

  /// Appends another log's entries without copying them.
  ///
  /// Their versions must be above every version in this log.
  package mutating func append(contentsOf other: EntryLog) {
    guard !other.pages.isEmpty else { return }
    trimLastPage()
    pages += other.pages
    precondition(pages.count <= Position.pageLimit, "\(pages.count) pages")
    entryCount += other.entryCount
    size += other.size
    vacantSize += other.vacantSize
  }

  /// Removes the entry at `position`.
  package mutating func vacate(_ position: Position) {
    let page = position.page
    var waste = pages[page].vacate(position.index)
    vacantSize += waste
    entryCount -= 1
    if pages[page].isVacant {
      // All of the page's entries were counted as waste, but its overhead wasn't.
      vacantSize += EntryPage.emptySize + EntryPage.overhead
      _ = replacePage(page, with: EntryPage(base: pages[page].base))
      removeFreedPages()
      waste = EntryPage.emptySize
    }
    budget =
      isRepacking || isWasteful ? Int32(clamping: Int(budget) + Self.repackingPace * waste) : 0
  }

  private mutating func replacePage(_ index: Int, with page: EntryPage) -> EntryPage {
    size += page.size - pages[index].size
    vacantSize += page.vacantSize - pages[index].vacantSize
    return exchange(&pages[index], with: page)
  }

  /// Removes the freed pages at the end, which can complete the repacking.
  private mutating func removeFreedPages() {
    while let last = pages.indices.last, pages[last].isVacant {
      size -= EntryPage.emptySize
      vacantSize -= EntryPage.emptySize
      pages.removeLast()
    }
    pages.releaseSpareCapacity()
    if unpackedIndex >= pages.count { (repacked, budget) = ((0, 0), 0) }
  }

  /// Reserves capacity for an entry and returns the index of the page to append it to.
  private mutating func preparePage(for header: EntryHeader) -> Int {
    var last = pages.count - 1
    if last < 0 || !pages[last].hasCapacity(for: header) {
      trimLastPage()
      precondition(pages.count < Position.pageLimit, "\(pages.count) pages")
      pages.append(EntryPage(base: header.version - 1))
      last += 1
      size += pages[last].size
    }
    let needed = pages[last].bytes.count + header.storedSize(after: pages[last].base)
    let capacity = pages[last].capacity
    guard needed > capacity else { return last }
    // Unused capacity may reach a quarter of the log's size, or more while the log is tiny.
    let preferred = max(Self.minimumCapacity, capacity + capacity / 2, size / 4)
    pages[last].reserve(max(needed, min(preferred, EntryPage.sizeLimit)))
    return last
  }

  private mutating func trimLastPage() {
    guard let last = pages.indices.last else { return }
    pages[last].trim()
  }

  private mutating func recordAppend(to page: Int, _ sizeBefore: Int) -> Position {
    size += pages[page].size - sizeBefore
    entryCount += 1
    return Position(page: page, index: pages[page].positionCount - 1)
  }
}

// MARK: Repacking

extension EntryLog {
  private var isRepacking: Bool { unpackedIndex > 0 }
  /// The next page to repack.
  private var unpackedIndex: Int { Int(repacked.count + repacked.freedCount) }
  private var isWasteful: Bool { vacantSize > usedSize + Self.wasteAllowance }
  private var isFull: Bool { pages.count == Position.pageLimit }

  /// Whether ``repack(_:)`` has work; it begins when the log wastes over half its memory.
  package var needsRepacking: Bool {
    (isRepacking ? budget > 0 : isWasteful) || isFull
  }

  /// Repacks the next pages, and reports the old and the new position of each entry in them.
  ///
  /// - Complexity: O(two pages + the entries removed since the last call).
  package mutating func repack(_ didMove: (StoredEntry, Position, Position) -> Void) {
    if !isRepacking { budget = max(budget, Int32(EntryPage.sizeLimit)) }
    while unpackedIndex < pages.count, budget > 0 || isFull {
      let source = unpackedIndex
      let page = replacePage(source, with: EntryPage(base: 0))
      repacked.freedCount += 1
      // A page with one large entry is moved without a copy.
      let copiedSize = page.usedByteCount > EntryPage.sizeLimit ? 0 : page.usedByteCount
      if budget > 0 { budget -= Int32(EntryPage.emptySize + copiedSize) }
      move(page, from: source, didMove)
    }
    removeFreedPages()
  }

  /// Adds a page's entries to the last repacked page if they fit, and otherwise to a new one.
  private mutating func move(
    _ page: EntryPage,
    from source: Int,
    _ didMove: (StoredEntry, Position, Position) -> Void
  ) {
    guard let first = page.firstEntry(from: 0) else { return }
    let joinedSize =
      repacked.count > 0 ? pages[Int(repacked.count) - 1].byteCount(adding: page) : nil
    if joinedSize == nil { repacked = (repacked.count + 1, repacked.freedCount - 1) }
    let (target, isKept) = (Int(repacked.count) - 1, joinedSize == nil && page.vacantSize == 0)
    var new = isKept ? page : EntryPage(base: page.header(at: first).version - 1)
    if joinedSize != nil { new = replacePage(target, with: new) }
    if !isKept { new.reserve(joinedSize ?? page.usedByteCount) }
    for index in first..<page.positionCount where !page.isVacant(index) {
      let entry = page.entry(at: index)
      let position = Position(page: target, index: isKept ? index : new.positionCount)
      if !isKept { new.append(entry) }
      didMove(entry, Position(page: source, index: index), position)
    }
    new.trim()
    _ = replacePage(target, with: new)
  }
}

extension EntryLog: SelfVerifying {
  /// Throws if the counts, sizes or entry order are inconsistent.
  package func verifyInvariants() throws(BrokenInvariant) {
    var last: Version = 0
    var count = 0
    var isOrdered = true
    forEach { entry in
      isOrdered = entry.version > last
      last = entry.version
      count += 1
      return isOrdered
    }
    try require(isOrdered, "version \(last) follows one that is no lower")
    try require(count == entryCount, "\(count) entries, not \(entryCount)")
    let ordered = pages[..<Int(repacked.count)] + pages[unpackedIndex...]
    try require(zip(ordered, ordered.dropFirst()).allSatisfy { $0.base < $1.base }, "pages' order")
    try require(size == pages.reduce(0) { $0 + $1.size }, "the size is not \(size)")
    var vacant = 0
    for page in pages { vacant += try page.verifyInvariants() }
    try require(vacant == vacantSize, "\(vacant) bytes are vacant, not \(vacantSize)")
    try require(pages.last?.isVacant != true, "the last page is empty")
  }
}
