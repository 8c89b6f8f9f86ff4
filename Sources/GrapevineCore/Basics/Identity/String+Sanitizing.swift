// Trims and escapes names, labels and addresses that come from files, shells and other machines.
extension String {
  /// The string without leading and trailing whitespace, line breaks and byte-order marks.
  ///
  /// These often surround a value that was read from a file or split from a comma-separated list.
  package var trimmed: String {
    let scalars = unicodeScalars
    guard let first = scalars.firstIndex(where: { !$0.isBlank }),
      let last = scalars.lastIndex(where: { !$0.isBlank })
    else { return "" }
    let isUnchanged = first == scalars.startIndex && scalars.index(after: last) == scalars.endIndex
    return isUnchanged ? self : String(scalars[first...last])
  }

  /// The string with invisible and control characters escaped, such as `\r` or `\u{feff}`.
  ///
  /// In a terminal, an unescaped carriage return would hide the preceding text on its line.
  package var printable: String {
    var printable = ""
    for scalar in unicodeScalars {
      switch scalar {
      case "\n": printable += "\\n"
      case "\r": printable += "\\r"
      case "\t": printable += "\\t"
      default:
        if scalar.isInvisible {
          printable += "\\u{\(String(scalar.value, radix: 16))}"
        } else {
          printable.unicodeScalars.append(scalar)
        }
      }
    }
    return printable
  }
}

extension Unicode.Scalar {
  fileprivate var isBlank: Bool { properties.isWhitespace || self == "\u{feff}" }

  fileprivate var isInvisible: Bool {
    switch properties.generalCategory {
    case .control, .format, .lineSeparator, .paragraphSeparator: true
    case .spaceSeparator: self != " "
    default: false
    }
  }
}

extension String {
  /// The text for an error message, without its middle if it has more than `limit` scalars.
  package func shortened(to limit: Int) -> String {
    guard !unicodeScalars.dropFirst(limit).isEmpty else { return self }
    return "\(String(unicodeScalars.prefix(limit / 2)))…\(String(unicodeScalars.suffix(limit / 2)))"
  }
}
