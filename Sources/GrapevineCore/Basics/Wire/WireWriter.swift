/// Encodes fixed-size and variable-length integers for the wire.
extension [UInt8] {
  /// Appends the low `size` bytes of `value` in little-endian order.
  package mutating func appendFixed(_ value: UInt64, size: Int) {
    var rest = value
    for _ in 0..<size {
      append(UInt8(truncatingIfNeeded: rest))
      rest >>= 8
    }
  }

  /// Appends `value` as LEB128 in its shortest form.
  package mutating func appendVarint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    append(UInt8(truncatingIfNeeded: rest))
  }

  /// Appends the length of `text` as LEB128, and then its UTF-8.
  package mutating func appendText(_ text: String) {
    appendVarint(UInt64(text.utf8.count))
    self += text.utf8
  }

  /// Overwrites `size` bytes at `offset` with `value` in little-endian order.
  package mutating func overwrite(at offset: Int, _ value: Int, size: Int) {
    precondition(value >> (8 * size) == 0, "\(value) does not fit in \(size) bytes")
    for index in 0..<size {
      self[offset + index] = UInt8(truncatingIfNeeded: value >> (8 * index))
    }
  }
}

/// Returns the size of `value` in LEB128 encoding, in bytes.
package func varintSize(_ value: UInt64) -> Int {
  value < 0x80 ? 1 : (70 - value.leadingZeroBitCount) / 7
}
