import GrapevineCore

/// One write of a key: a value or a tombstone, with its time; the greatest record of a key wins.
package struct MapRecord: Sendable, Comparable {
  /// The time of the write on the map's clock, in microseconds.
  package let stamp: UInt64
  /// The value, or nil for a tombstone.
  package let value: [UInt8]?

  static var headerSize: Int { 9 }

  package init(stamp: UInt64, value: [UInt8]?) { (self.stamp, self.value) = (stamp, value) }

  /// An entry ends as a tombstone with its own stamp, so a tombstone wins a tie.
  package static func < (first: Self, second: Self) -> Bool {
    guard first.stamp == second.stamp else { return first.stamp < second.stamp }
    guard let value = first.value else { return false }
    return second.value.map { value.lexicographicallyPrecedes($0) } ?? true
  }

  /// Returns the bytes that the record counts for, with its bookkeeping.
  func size(under key: NameKey) -> Int { key.name.utf8.count + (value?.count ?? 0) + 64 }
}

// The form in which a member publishes a single record.
extension MapRecord {
  package init?(_ bytes: [UInt8]) {
    var reader = WireReader(0..<bytes.count)
    guard let stamp = try? reader.fixed(bytes.span, size: 8),
      let hasValue = try? reader.byte(bytes.span)
    else { return nil }
    self.init(stamp: stamp, value: hasValue == 0 ? nil : Array(bytes[reader.offset...]))
  }

  var bytes: [UInt8] {
    var bytes: [UInt8] = []
    bytes.appendFixed(stamp, size: 8)
    bytes.append(value == nil ? 0 : 1)
    bytes += value ?? []
    return bytes
  }
}
