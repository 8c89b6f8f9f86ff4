internal import GrapevineCommandLine
internal import GrapevineCore

/// Formats untrusted bytes for a terminal, quoting and escaping anything that is not plain text.
///
/// Names, keys and values come from other machines, and a terminal interprets control characters,
/// so they are never printed raw.
enum ByteText {
  /// Formats at most `limit` characters, and appends the total size if the output is truncated.
  ///
  /// Pass `totalSize` if `bytes` is only a prefix of the value.
  static func formatted(_ bytes: [UInt8], limit: Int = .max, totalSize: Int? = nil) -> String {
    let (escaped, shownSize) = bytes.escaped(limit: limit, where: needsEscapeInQuotes)
    let blank = UInt8(ascii: " ")
    var text = "\"\(escaped)\""
    if ![nil, UInt8(ascii: "\""), blank].contains(bytes.first), bytes.last != blank,
      let plain = String(validating: bytes[..<shownSize], as: UTF8.self),
      plain.unicodeScalars.allSatisfy(\.isPrintable)
    {
      text = plain
    }
    let size = totalSize ?? bytes.count
    return shownSize < size ? "\(text)… (\(NumberText.bytes(size)))" : text
  }

  /// Formats a name or key as a single word, quoting it if it contains whitespace.
  static func word(_ text: String) -> String {
    guard text.contains(where: \.isWhitespace) else { return formatted(Array(text.utf8)) }
    return "\"\(text.utf8.escaped(where: needsEscapeInQuotes).text)\""
  }

  private static func needsEscapeInQuotes(_ scalar: Unicode.Scalar) -> Bool {
    !scalar.isPrintable || scalar == "\"" || scalar == "\\"
  }
}

/// Encodes bytes as Base64 (RFC 4648, section 4).
enum Base64 {
  private static let alphabet = Array(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
  )

  static func text(of bytes: [UInt8]) -> String {
    var text = ""
    for start in stride(from: 0, to: bytes.count, by: 3) {
      let group = bytes[start...].prefix(3)
      let bits = group.reduce(0) { $0 << 8 | Int($1) } << (8 * (3 - group.count))
      for position in 0..<4 {
        text.append(position <= group.count ? alphabet[bits >> (18 - 6 * position) & 63] : "=")
      }
    }
    return text
  }
}
