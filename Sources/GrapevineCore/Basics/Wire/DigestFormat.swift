/// The wire format of one member in a digest.
///
/// An entry has the member's key, and the progress and status hash of the sender's replica.
package struct DigestEntry: Hashable, Sendable {
  package var key: MemberKey
  package var progress: Progress
  package var statusHash: UInt32

  package init(key: MemberKey, progress: Progress, statusHash: UInt32) {
    self.key = key
    self.progress = progress
    self.statusHash = statusHash
  }

  /// The minimum encoded size of an entry, in bytes.
  package static let minimumSize = 14
  /// The maximum encoded size of an entry, in bytes.
  package static let maximumSize = 32

  package var size: Int {
    12 + varintSize(progress.version) + varintSize(progress.compacted)
  }

  package func write(to bytes: inout [UInt8]) {
    bytes.appendFixed(key.rawValue, size: 8)
    bytes.appendVarint(progress.version)
    bytes.appendVarint(progress.compacted)
    bytes.appendFixed(UInt64(statusHash), size: 4)
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> DigestEntry {
    let key = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    let version = try reader.varint(bytes)
    let compacted = try reader.varint(bytes)
    let hash = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    return DigestEntry(
      key: key,
      progress: Progress(version: version, compacted: compacted),
      statusHash: hash
    )
  }
}

/// One part of a digest: a range of member keys, or a list of members that the sender requests.
package struct DigestRange: Hashable, Sendable {
  package enum Body: Hashable, Sendable {
    /// The fingerprint of the members in the range, and their count.
    case fingerprint(UInt64, memberCount: Int)
    /// An entry for every member that the sender knows in the range.
    case entries(count: Int)
    /// The members that the sender requests.
    ///
    /// This part has no key bounds, and says nothing about members that it doesn't list.
    case wanted(count: Int)
  }

  package var lower: MemberKey
  package var upper: MemberKey
  package var body: Body

  package init(lower: MemberKey, upper: MemberKey, body: Body) {
    self.lower = lower
    self.upper = upper
    self.body = body
  }

  /// Whether the range describes every member between its bounds.
  var hasBounds: Bool {
    if case .wanted = body { false } else { true }
  }

  /// The maximum encoded size of a range without its entries, in bytes.
  package static let maximumSize = 1 + 16 + 8 + 10

  /// Writes the range; the caller appends its entries.
  package func write(to bytes: inout [UInt8]) {
    switch body {
    case .fingerprint(let sum, let count):
      bytes.append(0)
      writeBounds(to: &bytes)
      bytes.appendFixed(sum, size: 8)
      bytes.appendVarint(UInt64(count))
    case .entries(let count):
      bytes.append(1)
      writeBounds(to: &bytes)
      bytes.appendVarint(UInt64(count))
    case .wanted(let count):
      bytes.append(2)
      bytes.appendVarint(UInt64(count))
    }
  }

  private func writeBounds(to bytes: inout [UInt8]) {
    bytes.appendFixed(lower.rawValue, size: 8)
    bytes.appendFixed(upper.rawValue, size: 8)
  }

  /// Reads a range, and leaves the reader at its first entry.
  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> DigestRange {
    let tag = try reader.byte(bytes)
    guard tag <= 2 else { throw .malformed }
    var lower = MemberKey.lowest
    var upper = MemberKey.highest
    if tag < 2 {
      lower = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
      upper = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
      guard lower <= upper else { throw .malformed }
    }
    if tag == 0 {
      let sum = try reader.fixed(bytes, size: 8)
      let count = try reader.count(bytes, limit: Int(UInt32.max))
      return DigestRange(
        lower: lower,
        upper: upper,
        body: .fingerprint(sum, memberCount: count)
      )
    }
    let count = try reader.count(bytes, limit: reader.remaining / DigestEntry.minimumSize)
    return DigestRange(
      lower: lower,
      upper: upper,
      body: tag == 1 ? .entries(count: count) : .wanted(count: count)
    )
  }

  /// Validates a whole digest, up to the end of the reader, without storing anything.
  ///
  /// The key ranges must ascend and must not overlap. Otherwise, answering a digest could cost
  /// O(members × bytes) instead of O(members + bytes).
  ///
  /// - Returns: The number of ranges.
  @discardableResult
  package static func validate(
    _ bytes: Span<UInt8>,
    _ start: WireReader
  ) throws(MalformedDatagram) -> Int {
    var reader = start
    var covered: MemberKey?
    var rangeCount = 0
    while !reader.isAtEnd {
      rangeCount += 1
      let range = try read(bytes, &reader)
      let count: Int
      switch range.body {
      case .fingerprint: count = 0
      case .entries(let entries): count = entries
      case .wanted(let entries): count = entries
      }
      if range.hasBounds {
        if let covered { guard covered < range.lower else { throw .malformed } }
        covered = range.upper
      }
      var previous: MemberKey?
      for _ in 0..<count {
        let entry = try DigestEntry.read(bytes, &reader)
        guard entry.key >= range.lower, entry.key <= range.upper else { throw .malformed }
        if let previous { guard previous < entry.key else { throw .malformed } }
        previous = entry.key
      }
    }
    return rangeCount
  }
}
