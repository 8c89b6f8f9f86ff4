/// Appends bytes from a `Span` to a byte array.
extension [UInt8] {
  mutating func append(_ bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { append(contentsOf: $0) }
  }

  /// Appends from `bytes` at `offset` until the array has `size` bytes.
  ///
  /// Returns whether the array has reached that size.
  mutating func fill(to size: Int, _ bytes: Span<UInt8>, _ offset: inout Int) -> Bool {
    let added = Swift.min(size - count, bytes.count - offset)
    if added > 0 {
      append(bytes.extracting(offset..<(offset + added)))
      offset += added
    }
    return count >= size
  }
}
