internal import GrapevineCommandLine

/// Formats untrusted bytes for a terminal, quoting and escaping anything that is not plain text.
///
/// Names, keys and values come from other machines, and a terminal interprets control characters,
/// so they are never printed raw.
enum ByteText {
  /// Formats at most `limit` characters, and appends the total size if the output is truncated.
  ///
  /// Pass `totalSize` if `bytes` is only a prefix of the value.
  static func formatted(_ bytes: [UInt8], limit: Int = .max, totalSize: Int? = nil) -> String {
    let blank = UInt8(ascii: " ")
    var isPlain = ![nil, UInt8(ascii: "\""), blank].contains(bytes.first) && bytes.last != blank
    var text = ""
    var offset = 0
    var parser = Unicode.UTF8.ForwardParser()
    var iterator = bytes.makeIterator()
    reading: for _ in 0..<limit {
      switch parser.parseScalar(from: &iterator) {
      case .valid(let encoded):
        let scalar = Unicode.UTF8.decode(encoded)
        offset += encoded.count
        isPlain = isPlain && isPrintable(scalar)
        text += isPrintable(scalar) ? escapingQuotes("\(scalar)") : escaped(scalar)
      case .error(let length):
        isPlain = false
        text += bytes[offset..<offset + length].map(\.escaped).joined()
        offset += length
      case .emptyInput: break reading
      }
    }
    let result = isPlain ? String(decoding: bytes[..<offset], as: UTF8.self) : "\"\(text)\""
    let size = totalSize ?? bytes.count
    return offset < size ? "\(result)… (\(NumberText.bytes(size)))" : result
  }

  /// Formats a name or key as a single word, quoting it if it contains whitespace.
  static func word(_ text: String) -> String {
    let result = formatted(Array(text.utf8))
    return result == text && text.contains(where: \.isWhitespace)
      ? "\"\(escapingQuotes(text))\"" : result
  }

  private static func escapingQuotes(_ text: String) -> String {
    text.reduce(into: "") { $0 += $1 == "\"" || $1 == "\\" ? "\\\($1)" : "\($1)" }
  }

  static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .control, .format, .surrogate, .privateUse, .unassigned, .lineSeparator,
      .paragraphSeparator:
      false
    default: true
    }
  }

  private static func escaped(_ scalar: Unicode.Scalar) -> String {
    ["\n": "\\n", "\r": "\\r", "\t": "\\t"][scalar] ?? "\\u{\(String(scalar.value, radix: 16))}"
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
