// Trims and escapes names, labels and addresses that come from files, shells and other machines.
extension String {
  /// The string without leading and trailing whitespace, line breaks and byte-order marks.
  ///
  /// These often surround a value that was read from a file or split from a comma-separated list.
  package var trimmed: String {
    // Every read of a member's key trims its name, so the usual name is not decoded.
    if utf8.first?.isVisibleASCII == true, utf8.last?.isVisibleASCII == true { return self }
    let scalars = unicodeScalars
    guard let first = scalars.firstIndex(where: { !$0.isBlank }),
      let last = scalars.lastIndex(where: { !$0.isBlank })
    else { return "" }
    return String(scalars[first...last])
  }

  /// The string with invisible and control characters escaped, such as `\r` or `\u{feff}`.
  ///
  /// In a terminal, an unescaped carriage return would hide the preceding text on its line.
  package var printable: String { utf8.printable }

  /// The text for an error message, without its middle if it has more than `limit` scalars.
  package func shortened(to limit: Int) -> String {
    guard !unicodeScalars.dropFirst(limit).isEmpty else { return self }
    return "\(String(unicodeScalars.prefix(limit / 2)))…\(String(unicodeScalars.suffix(limit / 2)))"
  }
}

extension Collection<UInt8> {
  /// The bytes as text, with invisible characters and invalid UTF-8 escaped.
  ///
  /// Spaces other than the plain one are escaped too, because they look like it.
  package var printable: String {
    escaped { !$0.isPrintable || !$0.isASCII && $0.properties.isWhitespace }.text
  }

  /// Decodes at most `limit` scalars, and escapes those that `needsEscape` selects.
  ///
  /// Each byte that isn't UTF-8 becomes `\xHH`. `size` is the number of bytes that were decoded.
  package func escaped(limit: Int = .max, where needsEscape: (Unicode.Scalar) -> Bool)
    -> (text: String, size: Int)
  {
    var (text, size) = ("", 0)
    var (parser, iterator) = (Unicode.UTF8.ForwardParser(), makeIterator())
    for _ in 0..<limit {
      switch parser.parseScalar(from: &iterator) {
      case .valid(let encoded):
        let scalar = Unicode.UTF8.decode(encoded)
        text += needsEscape(scalar) ? scalar.escapeSequence : String(scalar)
        size += encoded.count
      case .error(let length):
        for byte in dropFirst(size).prefix(length) { text += "\\x\(byte.hexadecimal)" }
        size += length
      case .emptyInput: return (text, size)
      }
    }
    return (text, size)
  }
}

extension Unicode.Scalar {
  /// Whether a terminal shows the scalar, rather than interpreting or hiding it.
  package var isPrintable: Bool {
    guard !isASCII else { return " "..."~" ~= self }
    switch properties.generalCategory {
    case .control, .format, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator:
      return false
    default: return true
    }
  }

  fileprivate var isBlank: Bool { properties.isWhitespace || self == "\u{feff}" }

  fileprivate var escapeSequence: String {
    switch self {
    case "\n": "\\n"
    case "\r": "\\r"
    case "\t": "\\t"
    case "\"", "\\": "\\\(self)"
    default: "\\u{\(String(value, radix: 16))}"
    }
  }
}

extension UInt8 {
  /// The byte as two hexadecimal digits.
  package var hexadecimal: String { (self < 16 ? "0" : "") + String(self, radix: 16) }

  fileprivate var isVisibleASCII: Bool { UInt8(ascii: "!")...UInt8(ascii: "~") ~= self }
}
