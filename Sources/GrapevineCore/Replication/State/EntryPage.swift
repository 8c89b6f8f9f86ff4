import GrapevineHashing

/// Stores consecutive entries of an ``EntryLog`` in one allocation, in ascending version order.
///
/// Entries are stored in wire format, with versions relative to the page's `base`. A time to live
/// follows its entry. The bytes are append-only, so an entry that was read from a page never
/// changes.
struct EntryPage: Sendable {
  /// The version that entry versions are stored relative to; every entry has a higher version.
  let base: Version
  private(set) var bytes: [UInt8] = []
  /// The number of bytes reserved for the page, used or not.
  private(set) var capacity = 0
  /// The offset of each entry; the highest bit is set once the entry is removed or overwritten.
  private var offsets: [UInt16] = []
  private var entryCount: UInt16 = 0
  private(set) var tombstoneCount: UInt16 = 0
  /// The number of bytes of the vacant positions.
  private var vacantByteCount: UInt32 = 0

  /// The maximum size of a page in bytes, unless it contains a single larger entry.
  static let sizeLimit = 16_384
  /// The maximum number of positions in a page.
  static let positionLimit = 1_024
  /// The average memory cost of an offset: two bytes, in an array that grows by doubling.
  private static let offsetSize = 3
  /// The number of bytes that a page occupies in the log's array of pages.
  static let emptySize = MemoryLayout<EntryPage>.stride
  /// The number of bytes that a nonempty page spends on array and allocation headers.
  static let overhead = 96
  private static let vacantBit: UInt16 = 1 << 15

  init(base: Version) {
    self.base = base
  }
}

// MARK: Reading

extension EntryPage {
  /// The number of positions, including vacant ones.
  var positionCount: Int { offsets.count }
  /// The memory in use, in bytes, excluding spare capacity.
  var size: Int { Self.emptySize + (offsets.isEmpty ? 0 : Self.overhead + entriesSize) }
  /// The part of `size` that entries and vacant positions use.
  private var entriesSize: Int { bytes.count + Self.offsetSize * offsets.count }
  /// The number of bytes of the entries.
  var usedByteCount: Int { bytes.count - Int(vacantByteCount) }
  /// The part of `size` that is wasted.
  var vacantSize: Int {
    isVacant ? size : Int(vacantByteCount) + Self.offsetSize * (offsets.count - Int(entryCount))
  }
  /// Whether all positions are vacant.
  var isVacant: Bool { entryCount == 0 }

  func isVacant(_ index: Int) -> Bool { offsets[index] & Self.vacantBit != 0 }

  func entry(at index: Int) -> StoredEntry { StoredEntry(header(at: index), in: bytes) }

  /// Decodes the header of the entry at `index`, which was validated when it arrived.
  func header(at index: Int) -> EntryHeader {
    var offset = start(of: index)
    let version = base + readVarint(at: &offset)
    let isDeleted = bytes[offset] & EntryHeader.deletedFlag != 0
    offset += 1
    let keySize = Int(readVarint(at: &offset))
    let key = offset..<offset + keySize
    offset = key.upperBound
    let valueSize = Int(readVarint(at: &offset))
    let value = offset..<offset + valueSize
    offset = value.upperBound
    let lifetime = offset < end(of: index) ? UInt32(truncatingIfNeeded: readVarint(at: &offset)) : 0
    return EntryHeader(
      version: version,
      isDeleted: isDeleted,
      lifetime: lifetime,
      key: key,
      value: value
    )
  }

  func isDeleted(_ index: Int) -> Bool {
    bytes[contentStart(of: index)] & EntryHeader.deletedFlag != 0
  }

  /// Returns whether the key of the entry at `index` equals the bytes of `other` in `range`.
  func hasKey(_ other: Span<UInt8>, _ range: Range<Int>, at index: Int) -> Bool {
    var offset = contentStart(of: index) + 1
    guard readVarint(at: &offset) == UInt64(range.count) else { return false }
    for index in range {
      guard bytes[offset] == other[index] else { return false }
      offset += 1
    }
    return true
  }

  /// Returns whether another entry fits in the page.
  func hasCapacity(for header: EntryHeader) -> Bool {
    offsets.count < Self.positionLimit
      && bytes.count + header.storedSize(after: base) <= Self.sizeLimit
  }

  /// Returns the most bytes that this page would have with a later one's entries; nil if too many.
  func byteCount(adding other: EntryPage) -> Int? {
    let growth = Int(other.entryCount) * varintSize(other.base - base)
    let count = bytes.count + other.usedByteCount + growth
    let hasPositions = offsets.count + Int(other.entryCount) <= Self.positionLimit
    return !isVacant && hasPositions && count <= Self.sizeLimit ? count : nil
  }

  /// Returns the first occupied position at or after `index`.
  func firstEntry(from index: Int) -> Int? {
    var index = index
    while index < offsets.count {
      if !isVacant(index) { return index }
      index += 1
    }
    return nil
  }

  /// The last occupied position.
  var lastEntry: Int? {
    var index = offsets.count
    while index > 0 {
      index -= 1
      if !isVacant(index) { return index }
    }
    return nil
  }

  /// Returns the first position, vacant or not, whose version is above `version`.
  ///
  /// Returns `positionCount` if there is no such position.
  func firstPosition(after version: Version) -> Int {
    var lower = 0
    var upper = offsets.count
    while lower < upper {
      let middle = (lower + upper) / 2
      if self.version(at: middle) > version { upper = middle } else { lower = middle + 1 }
    }
    return lower
  }

  private func version(at index: Int) -> Version {
    var offset = start(of: index)
    return base + readVarint(at: &offset)
  }

  private func start(of index: Int) -> Int { Int(offsets[index] & ~Self.vacantBit) }

  private func end(of index: Int) -> Int {
    index + 1 < offsets.count ? start(of: index + 1) : bytes.count
  }

  /// Returns the offset of the first byte after an entry's version.
  private func contentStart(of index: Int) -> Int {
    var offset = start(of: index)
    while bytes[offset] >= 0x80 { offset += 1 }
    return offset + 1
  }

  /// Reads the LEB128 number at `offset` and advances `offset` past it.
  @inline(__always)
  private func readVarint(at offset: inout Int) -> UInt64 {
    var byte = bytes[offset]
    offset += 1
    var value = UInt64(byte & 0x7F)
    var shift: UInt64 = 7
    while byte >= 0x80 {
      byte = bytes[offset]
      offset += 1
      value |= UInt64(byte & 0x7F) << shift
      shift += 7
    }
    return value
  }
}

// MARK: Changing

extension EntryPage {
  /// Reserves memory so that the page can grow to `capacity` bytes without reallocating.
  mutating func reserve(_ capacity: Int) {
    bytes.reserveCapacity(capacity)
    self.capacity = capacity
  }

  /// Frees the spare capacity if it exceeds an eighth of the bytes in use.
  mutating func trim() {
    guard capacity - bytes.count > bytes.count / 8 else { return }
    capacity = bytes.count
    var exact: [UInt8] = []
    exact.reserveCapacity(bytes.count)
    exact.append(contentsOf: bytes)
    bytes = exact
  }

  /// Appends a copy of the entry that `header` locates in `source`.
  mutating func append(_ header: EntryHeader, _ source: Span<UInt8>) {
    beginEntry(header)
    bytes.append(header.content, of: source)
    if header.lifetime > 0 { bytes.appendVarint(UInt64(header.lifetime)) }
  }

  /// Appends a copy of an entry.
  mutating func append(_ entry: StoredEntry) {
    beginEntry(entry.header)
    bytes.append(contentsOf: entry.content)
    if entry.header.lifetime > 0 { bytes.appendVarint(UInt64(entry.header.lifetime)) }
  }

  private mutating func beginEntry(_ header: EntryHeader) {
    precondition(
      offsets.count < Self.positionLimit && bytes.count < Self.sizeLimit,
      "a page is full"
    )
    offsets.append(UInt16(bytes.count))
    entryCount += 1
    if header.isDeleted { tombstoneCount += 1 }
    bytes.appendVarint(header.version - base)
  }

  /// Marks a position as vacant and returns the entry's share of ``entriesSize``.
  mutating func vacate(_ index: Int) -> Int {
    precondition(!isVacant(index), "place \(index) is vacant")
    let end = end(of: index)
    let size = end - start(of: index) + Self.offsetSize
    vacantByteCount += UInt32(end - start(of: index))
    if tombstoneCount > 0, isDeleted(index) { tombstoneCount -= 1 }
    offsets[index] |= Self.vacantBit
    entryCount -= 1
    return size
  }

  /// Throws if the entries are out of order or do not fill the page exactly.
  ///
  /// Returns the number of vacant bytes.
  func verifyInvariants() throws(BrokenInvariant) -> Int {
    guard !offsets.isEmpty else { return size }
    var last = base
    var end = 0
    var vacant = 0
    for index in offsets.indices {
      let header = header(at: index)
      try require(start(of: index) == end, "an entry begins at \(start(of: index)), not \(end)")
      try require(header.version > last, "version \(header.version) follows \(last)")
      last = header.version
      if isVacant(index) { vacant += header.storedSize(after: base) + Self.offsetSize }
      end += header.storedSize(after: base)
    }
    try require(end == bytes.count, "entries end at \(end) of \(bytes.count)")
    try require(entryCount == offsets.indices.count { !isVacant($0) }, "counts differ")
    let deletedCount = offsets.indices.count { !isVacant($0) && isDeleted($0) }
    try require(vacant == vacantSize && deletedCount == tombstoneCount, "sums differ")
    return vacant
  }
}
