extension JSON {
  /// Parses a string that contains exactly one JSON value.
  ///
  /// - Throws: ``CommandError`` with a line and column if the text is invalid JSON. Duplicate names
  ///   in an object, numbers out of range and nesting deeper than 64 levels count as invalid.
  package init(text: String) throws {
    var reader = JSONReader(text: Array(text.unicodeScalars))
    self = try reader.value(depth: 0)
    reader.skipWhitespace()
    guard reader.next == nil else { throw reader.syntaxError("unexpected text after the value") }
  }
}

/// A recursive-descent parser for JSON (RFC 8259).
private struct JSONReader {
  let text: [Unicode.Scalar]
  var offset = 0

  mutating func value(depth: Int) throws -> JSON {
    skipWhitespace()
    guard depth < 64 else { throw syntaxError("the value is nested too deeply") }
    switch next {
    case "{"?: return .object(try members(depth + 1))
    case "["?: return .array(try elements(depth + 1))
    case "\""?: return .string(try string())
    case "-"?, ("0"..."9")?: return try number()
    default:
      let words = [("true", JSON.boolean(true)), ("false", .boolean(false)), ("null", .null)]
      let rest = text[offset...]
      guard let (word, value) = words.first(where: { rest.starts(with: $0.0.unicodeScalars) })
      else { throw syntaxError("a value is expected") }
      offset += word.count
      return value
    }
  }

  private mutating func members(_ depth: Int) throws -> [(name: String, value: JSON)] {
    var members: [(name: String, value: JSON)] = []
    var names: Set<[UInt8]> = []
    offset += 1
    guard !acceptToken("}") else { return [] }
    repeat {
      skipWhitespace()
      guard next == "\"" else { throw syntaxError("a name in quotes is expected") }
      let start = offset
      let name = try string()
      guard names.insert(Array(name.utf8)).inserted else {
        throw syntaxError("duplicate name “\(name)”", at: start)
      }
      guard acceptToken(":") else { throw syntaxError("“:” is expected") }
      members.append((name, try value(depth: depth)))
    } while acceptToken(",")
    guard acceptToken("}") else { throw syntaxError("“,” or “}” is expected") }
    return members
  }

  private mutating func elements(_ depth: Int) throws -> [JSON] {
    var elements: [JSON] = []
    offset += 1
    guard !acceptToken("]") else { return [] }
    repeat { elements.append(try value(depth: depth)) } while acceptToken(",")
    guard acceptToken("]") else { throw syntaxError("“,” or “]” is expected") }
    return elements
  }

  private mutating func number() throws -> JSON {
    let start = offset
    _ = accept("-")
    let hasLeadingZero = next == "0"
    guard try digits() == 1 || !hasLeadingZero else {
      throw syntaxError("a number can't begin with 0")
    }
    if accept(".") { _ = try digits() }
    if accept("e", "E") {
      _ = accept("+", "-")
      _ = try digits()
    }
    let number = String(String.UnicodeScalarView(text[start..<offset]))
    // A number without a decimal point or exponent is an integer.
    if let value = Int(number) { return .integer(value) }
    if let value = UInt64(number) { return .unsigned(value) }
    guard let value = Double(number), value.isFinite else {
      throw syntaxError("\(number) is out of range", at: start)
    }
    return .number(value)
  }

  private mutating func digits() throws -> Int {
    let count = text[offset...].prefix { "0"..."9" ~= $0 }.count
    guard count > 0 else { throw syntaxError("a digit is expected") }
    offset += count
    return count
  }

  private mutating func string() throws -> String {
    let start = offset
    var content = String.UnicodeScalarView()
    offset += 1
    while !accept("\"") {
      guard let scalar = next else {
        throw syntaxError("the string that begins here has no end", at: start)
      }
      guard scalar >= " " else { throw syntaxError("a control character must be written as \\u") }
      offset += 1
      content.append(try scalar == "\\" ? escapeSequence() : scalar)
    }
    return String(content)
  }

  private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
    "\"": "\"", "\\": "\\", "/": "/", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t",
  ]

  /// Parses the escape sequence after a backslash, including UTF-16 surrogate pairs.
  private mutating func escapeSequence() throws -> Unicode.Scalar {
    guard let marker = next else { throw syntaxError("an escape is expected") }
    offset += 1
    if let scalar = Self.escapes[marker] { return scalar }
    guard marker == "u" else { throw syntaxError("unknown escape", at: offset - 1) }
    let first = try codeUnit()
    if let scalar = Unicode.Scalar(first) { return scalar }
    let position = offset
    guard first < 0xDC00, accept("\\"), accept("u") else {
      throw syntaxError("half of a surrogate pair", at: position)
    }
    let second = try codeUnit()
    guard 0xDC00...0xDFFF ~= second,
      let scalar = Unicode.Scalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00))
    else { throw syntaxError("half of a surrogate pair") }
    return scalar
  }

  private mutating func codeUnit() throws -> UInt32 {
    let digits = text[offset...].prefix(4)
    guard digits.count == 4, digits.allSatisfy(\.properties.isASCIIHexDigit),
      let value = UInt32(String(String.UnicodeScalarView(digits)), radix: 16)
    else { throw syntaxError("four hexadecimal digits are expected") }
    offset += 4
    return value
  }

  var next: Unicode.Scalar? { offset < text.count ? text[offset] : nil }

  mutating func skipWhitespace() {
    while accept(" ", "\t", "\n", "\r") {}
  }

  /// Skips whitespace, then consumes `scalar`; returns false if `scalar` doesn't come next.
  private mutating func acceptToken(_ scalar: Unicode.Scalar) -> Bool {
    skipWhitespace()
    return accept(scalar)
  }

  /// Consumes one of `scalars`; returns false if none of them comes next.
  private mutating func accept(_ scalars: Unicode.Scalar...) -> Bool {
    guard let next, scalars.contains(next) else { return false }
    offset += 1
    return true
  }

  func syntaxError(_ reason: String, at position: Int? = nil) -> CommandError {
    let before = text[..<(position ?? offset)]
    let line = before.count { $0 == "\n" } + 1
    let column = before.reversed().prefix { $0 != "\n" }.reduce(1) { $0 + UTF8.width($1) }
    return CommandError("line \(line), column \(column): \(reason)")
  }
}
