extension [UInt8] {
  /// Appends the bytes in `range`, and traps if `source` doesn't have them all.
  ///
  /// Swift 6.2 has no safe way to copy a span at once, and the core has no unsafe code.
  @inlinable
  package mutating func append(_ range: Range<Int>, of source: Span<UInt8>) {
    source.extracting(range).withUnsafeBufferPointer { append(contentsOf: $0) }
  }
}
