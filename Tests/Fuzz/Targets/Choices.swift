/// Reads a fuzz input as a sequence of choices, which are all zero once the input is exhausted.
package struct Choices {
  private let bytes: [UInt8]
  private var offset = 0

  package init(_ bytes: [UInt8]) {
    self.bytes = bytes
  }

  var isAtEnd: Bool { offset == bytes.count }

  mutating func byte() -> UInt8 {
    guard offset < bytes.count else { return 0 }
    defer { offset += 1 }
    return bytes[offset]
  }

  /// A number below `bound`, which is at most 256.
  mutating func below(_ bound: Int) -> Int { Int(byte()) % bound }

  mutating func flag() -> Bool { byte() & 1 == 1 }

  /// Returns a number of any magnitude; small numbers consume only one byte.
  mutating func number() -> UInt64 {
    let byte = byte()
    switch byte {
    case 0..<224: return UInt64(byte)
    case 224..<232: return fixed(2)
    case 232..<240: return fixed(8)
    case 240..<248: return UInt64.max - UInt64(byte - 240)
    // Values at the boundaries where a varint grows by a byte.
    default: return (UInt64(1) << (7 * UInt64(byte - 247))) &- UInt64(byte & 1)
    }
  }

  private mutating func fixed(_ size: Int) -> UInt64 {
    (0..<size).reduce(0) { sum, _ in sum << 8 | UInt64(byte()) }
  }

  /// Returns the next `count` bytes, or fewer at the end of the input.
  mutating func nextBytes(_ count: Int) -> ArraySlice<UInt8> {
    let end = min(bytes.count, offset + count)
    defer { offset = end }
    return bytes[offset..<end]
  }

  mutating func element<Element>(of elements: [Element]) -> Element {
    elements[below(elements.count)]
  }
}
