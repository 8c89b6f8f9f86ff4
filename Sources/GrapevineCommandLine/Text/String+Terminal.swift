/// Display width and natural sort order for terminal output.
extension String {
  /// The width in terminal columns; East Asian characters and emoji count as two.
  package var columnCount: Int { reduce(0) { $0 + ($1.isWide ? 2 : 1) } }

  /// Compares in natural order, ignoring case: `worker-2` precedes `Worker-10`.
  package func naturallyPrecedes(_ other: String) -> Bool {
    let (first, second) = (naturalKey, other.naturalKey)
    return first == second ? self < other : first.lexicographicallyPrecedes(second)
  }

  /// The sort key: the lowercased scalars, with each run of digits prefixed by its length.
  private var naturalKey: [UInt32] {
    let isDigit = { (scalar: UInt32) in 0x30...0x39 ~= scalar }
    var (key, rest) = ([UInt32](), lowercased().unicodeScalars.map(\.value)[...])
    while let first = rest.first {
      let digits = rest.prefix(while: isDigit)
      let number = digits.drop { $0 == 0x30 }
      key += digits.isEmpty ? [first] : [0x30, UInt32(number.count)] + number
      rest.removeFirst(Swift.max(1, digits.count))
    }
    return key
  }
}

extension Character {
  /// The wide and full-width blocks of Unicode Standard Annex #11.
  private static let wideBlocks: [ClosedRange<UInt32>] = [
    0x1100...0x115F, 0x2E80...0x303E, 0x3041...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF,
    0xFE30...0xFE6F, 0xFF00...0xFF60, 0xFFE0...0xFFE6, 0x20000...0x3FFFD,
  ]

  fileprivate var isWide: Bool {
    guard !isASCII, let scalar = unicodeScalars.first else { return false }
    return scalar.properties.isEmojiPresentation || Self.wideBlocks.contains { $0 ~= scalar.value }
  }
}
