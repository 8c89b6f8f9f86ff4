internal import GrapevineCommandLine

/// Splits a line into words at spaces.
///
/// A word can be quoted, in the syntax of ``ByteText``.
struct LineWords: Sendable {
  private var remaining: ArraySlice<UInt8>

  init(_ line: some Sequence<UInt8>) {
    remaining = Array(line)[...]
    // Some editors begin a file with a byte-order mark.
    remaining.trimPrefix("\u{feff}".utf8)
    while let last = remaining.last, Self.isBlank(last) { remaining.removeLast() }
  }

  var isAtComment: Bool { remaining.first { !Self.isBlank($0) } == UInt8(ascii: "#") }

  /// Returns the next word, or the rest of the line if `isLast` is set; nil at the end of the line.
  mutating func next(isLast: Bool = false) throws -> [UInt8]? {
    remaining = remaining.drop(while: Self.isBlank)
    guard let first = remaining.first else { return nil }
    guard first != UInt8(ascii: "\"") else { return try parseQuoted() }
    let word = Array(remaining.prefix { isLast || !Self.isBlank($0) })
    remaining = remaining.dropFirst(word.count)
    // Reject non-ASCII spaces, which look like plain spaces. Option-Space and text pasted from web
    // pages can produce them.
    if !isLast, let text = String(validating: word, as: UTF8.self),
      text.contains(where: \.isWhitespace)
    {
      throw UsageError("“\(text)” has a non-ASCII space: type a plain one, or put it in quotes")
    }
    return word
  }

  private static func isBlank(_ byte: UInt8) -> Bool {
    byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") || byte == UInt8(ascii: "\r")
  }

  private mutating func parseQuoted() throws -> [UInt8] {
    remaining.removeFirst()
    var bytes: [UInt8] = []
    while let byte = remaining.popFirst() {
      switch byte {
      case UInt8(ascii: "\""):
        guard remaining.first.map(Self.isBlank) ?? true else {
          throw UsageError("a space must follow the closing quote; \\\" is a quote in the text")
        }
        return bytes
      case UInt8(ascii: "\\"): bytes += try parseEscape()
      default: bytes.append(byte)
      }
    }
    throw UsageError("the closing quote is missing")
  }

  /// Parses the escape sequence after a backslash.
  private mutating func parseEscape() throws -> [UInt8] {
    switch remaining.popFirst() {
    case UInt8(ascii: "n"): return [UInt8(ascii: "\n")]
    case UInt8(ascii: "r"): return [UInt8(ascii: "\r")]
    case UInt8(ascii: "t"): return [UInt8(ascii: "\t")]
    case UInt8(ascii: "\""): return [UInt8(ascii: "\"")]
    case UInt8(ascii: "\\"): return [UInt8(ascii: "\\")]
    case UInt8(ascii: "x"):
      let digits = remaining.prefix(2)
      remaining = remaining.dropFirst(2)
      if digits.count == 2, let byte = UInt8(String(decoding: digits, as: UTF8.self), radix: 16) {
        return [byte]
      }
    case UInt8(ascii: "u") where remaining.first == UInt8(ascii: "{"):
      let digits = remaining.dropFirst().prefix { $0 != UInt8(ascii: "}") }
      remaining = remaining.dropFirst(digits.count + 2)
      let number = UInt32(String(decoding: digits, as: UTF8.self), radix: 16)
      if let scalar = number.flatMap({ Unicode.Scalar($0) }) {
        return Array(String(Character(scalar)).utf8)
      }
    default: break
    }
    throw UsageError("a backslash must be followed by n, r, t, \", \\, xHH or u{…}")
  }
}
