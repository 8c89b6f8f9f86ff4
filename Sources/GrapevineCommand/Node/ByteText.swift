internal import GrapevineCommandLine

/// Formats untrusted bytes for a terminal, quoting and escaping anything that is not plain text.
///
/// Names, keys and values come from other machines, and a terminal interprets control characters,
/// so they are never printed raw.
enum ByteText {
  /// Formats at most `limit` characters, and appends the total size if the output is truncated.
  ///
  /// Pass `totalSize` if `bytes` is only a prefix of the value.
  static func shown(_ bytes: [UInt8], limit: Int = .max, wholeSize: Int? = nil) -> String {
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
        text += isPrintable(scalar) ? quotable("\(scalar)") : escaped(scalar)
      case .error(let length):
        isPlain = false
        text += bytes[offset..<offset + length].map(\.escaped).joined()
        offset += length
      case .emptyInput: break reading
      }
    }
    let shown = isPlain ? String(decoding: bytes[..<offset], as: UTF8.self) : "\"\(text)\""
    let size = wholeSize ?? bytes.count
    return offset < size ? "\(shown)… (\(NumberText.bytes(size)))" : shown
  }

  /// Formats a name or key as a single word, quoting it if it contains whitespace.
  static func word(_ text: String) -> String {
    let shown = shown(Array(text.utf8))
    return shown == text && text.contains(where: \.isWhitespace) ? "\"\(quotable(text))\"" : shown
  }

  private static func quotable(_ text: String) -> String {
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
  private static let letters = Array(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
  )

  static func text(of bytes: [UInt8]) -> String {
    var text = ""
    for start in stride(from: 0, to: bytes.count, by: 3) {
      let group = bytes[start...].prefix(3)
      let bits = group.reduce(0) { $0 << 8 | Int($1) } << (8 * (3 - group.count))
      for place in 0..<4 {
        text.append(place <= group.count ? letters[bits >> (18 - 6 * place) & 63] : "=")
      }
    }
    return text
  }
}
