/// Encodes sections and their fields.
extension Section {
  /// The size of a section's key and length, plus the tag and length of one field.
  package static let overhead = 8 + 3 + 4
  /// The maximum size of a state field without its entries.
  package static let stateOverhead = 4 + 1 + 4 * 10

  /// The maximum size of a state field that only points to a version.
  static let pointerSize: Int = 4 + 3 + 2 * 10

  /// The minimum size of a section that introduces a new member.
  ///
  /// This covers the section header, two field headers, a one-byte name, a generation, and a claim
  /// with an address and no observers.
  static let minimumNewMemberSize = overhead + 3 + 4 + 11

  /// Begins a section, and returns the mark to pass to ``end(_:in:)``.
  package static func begin(_ key: MemberKey, in bytes: inout [UInt8]) -> Int {
    bytes.appendFixed(key.rawValue, size: 8)
    bytes.appendFixed(0, size: 3)
    return bytes.count
  }

  /// Begins a field, and returns the mark to pass to ``end(_:in:)``.
  package static func begin(tag: UInt8, in bytes: inout [UInt8]) -> Int {
    bytes.append(tag)
    bytes.appendFixed(0, size: 3)
    return bytes.count
  }

  /// Writes the length of the section or field that began at `mark`.
  package static func end(_ mark: Int, in bytes: inout [UInt8]) {
    bytes.overwrite(at: mark - 3, bytes.count - mark, size: 3)
  }

  package static func write(identity id: MemberID, to bytes: inout [UInt8]) {
    let field = begin(tag: Tag.identity, in: &bytes)
    bytes.append(UInt8(id.name.utf8.count))
    bytes.append(contentsOf: id.name.utf8)
    bytes.appendVarint(id.generation)
    end(field, in: &bytes)
  }

  package static func write(_ claim: StatusClaim, to bytes: inout [UInt8]) {
    let field = begin(tag: Tag.status, in: &bytes)
    bytes.appendVarint(claim.status.incarnation)
    bytes.append(claim.status.state.rawValue)
    bytes.appendVarint(claim.age)
    write(claim.endpoint, to: &bytes)
    bytes.append(UInt8(claim.status.suspectedBy.count))
    for observer in claim.status.suspectedBy { bytes.appendFixed(observer.rawValue, size: 8) }
    end(field, in: &bytes)
  }

  package static func write(_ endpoint: Endpoint, to bytes: inout [UInt8]) {
    if endpoint.isIPv6 {
      bytes.append(6)
      bytes.appendFixed(endpoint.high.byteSwapped, size: 8)
      bytes.appendFixed(endpoint.low.byteSwapped, size: 8)
    } else {
      let address = UInt32(truncatingIfNeeded: endpoint.low).byteSwapped
      bytes.appendFixed(4 | UInt64(address) << 8, size: 1 + 4)
    }
    bytes.appendFixed(UInt64(endpoint.port), size: 2)
  }

  /// Begins a state field, not yet marked complete, and returns the mark to pass to ``end(_:in:)``.
  package static func beginState(
    isSnapshot: Bool,
    isContinued: Bool = false,
    compacted: Version,
    base: Version,
    end: Version,
    horizon: Version,
    in bytes: inout [UInt8]
  ) -> Int {
    let mark = begin(tag: Tag.state, in: &bytes)
    bytes.append((isSnapshot ? snapshotFlag : 0) | (isContinued ? continuedFlag : 0))
    bytes.appendVarint(compacted)
    bytes.appendVarint(base)
    bytes.appendVarint(end)
    bytes.appendVarint(horizon - end)
    return mark
  }

  /// Writes a state field that changes nothing, and only says that `version` exists.
  package static func write(pointerTo version: Version, to bytes: inout [UInt8]) {
    let field = beginState(
      isSnapshot: false,
      compacted: 0,
      base: version,
      end: version,
      horizon: version,
      in: &bytes
    )
    end(field, in: &bytes)
  }

  /// The size of the field that ``writeUpdateMark(to:)`` writes.
  static var updateMarkSize: Int { 4 }

  /// Writes the field that sets `hasUpdate` in the state field before it.
  package static func writeUpdateMark(to bytes: inout [UInt8]) {
    _ = begin(tag: Tag.update, in: &bytes)
  }

  /// Marks the state field at `mark` as complete: the field has all entries up to its `end`
  /// version.
  package static func markComplete(_ mark: Int, in bytes: inout [UInt8]) {
    bytes[mark] |= completeFlag
  }
}

extension EntryHeader {
  /// The byte range of the entry, excluding its version.
  ///
  /// The version is left out because its encoding depends on the previous entry's version.
  var content: Range<Int> {
    key.lowerBound - varintSize(UInt64(key.count)) - 1..<value.upperBound
  }

  /// Returns the entry's encoded size in a section, if the previous entry has version `last`.
  func size(after last: Version) -> Int { varintSize(version - last) + content.count }

  /// Returns the entry's size in a page with this base, where its time to live follows it.
  func storedSize(after base: Version) -> Int {
    size(after: base) + (lifetime > 0 ? varintSize(UInt64(lifetime)) : 0)
  }
}

extension StoredEntry {
  /// The entry's encoded bytes, without its version.
  var content: ArraySlice<UInt8> { bytes[header.content] }

  /// Returns the entry's encoded size in a section, if the previous entry has version `last`.
  package func size(after last: Version) -> Int { header.size(after: last) }

  /// Appends the entry, with its version encoded relative to `last`.
  package func write(after last: Version, to output: inout [UInt8]) {
    output.appendVarint(version - last)
    output.append(contentsOf: content)
  }
}
