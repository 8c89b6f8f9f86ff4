/// A view of one entry's encoded bytes in a member's state.
///
/// The view is unaffected by later changes to the state, and retains at most one page.
package struct StoredEntry: Sendable {
  let header: EntryHeader
  let bytes: [UInt8]

  /// Creates a view of the entry that `header` locates in `bytes`.
  package init(_ header: EntryHeader, in bytes: [UInt8]) {
    self.header = header
    self.bytes = bytes
  }

  /// Encodes an entry into a buffer of its own; a tombstone has no value.
  package init(key: String, value: [UInt8], version: Version, isDeleted: Bool, lifetime: UInt32 = 0)
  {
    let keySize = key.utf8.count
    var bytes: [UInt8] = []
    bytes.reserveCapacity(1 + varintSize(UInt64(keySize)) + keySize + 5 + value.count)
    bytes.append(isDeleted ? EntryHeader.deletedFlag : 0)
    bytes.appendVarint(UInt64(keySize))
    bytes.append(contentsOf: key.utf8)
    let keyEnd = bytes.count
    bytes.appendVarint(UInt64(value.count))
    let valueStart = bytes.count
    bytes.append(contentsOf: value)
    let header = EntryHeader(
      version: version,
      isDeleted: isDeleted,
      lifetime: lifetime,
      key: keyEnd - keySize..<keyEnd,
      value: valueStart..<bytes.count
    )
    self.init(header, in: bytes)
  }

  package var version: Version { header.version }
  package var isDeleted: Bool { header.isDeleted }
  package var key: String { String(decoding: bytes[header.key], as: UTF8.self) }
  package var value: [UInt8] { Array(bytes[header.value]) }
  /// The combined size of the key and the value, in bytes.
  package var size: Int { header.key.count + header.value.count }

  /// Whether the key is reserved for the library.
  package var isReserved: Bool { bytes[header.key].starts(with: ReservedKeys.prefix.utf8) }

  /// The entry in its public, decoded form.
  package var entry: Entry {
    Entry(key: key, value: value, version: version, isDeleted: isDeleted)
  }

  /// Returns whether the entry's time to live has ended, if its owner has been away for `absence`.
  ///
  /// The owner may have renewed the entry until it went down or left.
  func hasEnded(after absence: TimeAmount) -> Bool {
    header.lifetime > 0 && absence >= .milliseconds(UInt64(header.lifetime))
  }

  /// Returns whether both entries have the same value and the same deletion flag.
  func hasSameValue(as other: StoredEntry) -> Bool {
    isDeleted == other.isDeleted && bytes[header.value] == other.bytes[other.header.value]
  }
}
