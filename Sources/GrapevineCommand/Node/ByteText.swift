internal import GrapevineCommandLine

/// Bytes of others for people: what is no plain text stands between quotes.
///
/// A terminal obeys control characters, and names, keys and values come from other machines; so
/// these are never written as they are.
enum ByteText {
  /// The bytes as text of at most `limit` characters and a word on what is left out.
  ///
  /// If the bytes are only the start of a value, `wholeSize` is the size of that.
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

  /// A name or key as one word: with quotes also where there are blanks in it.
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

/// Bytes as the text of RFC 4648, section 4.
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
