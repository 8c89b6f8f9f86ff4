internal import GrapevineCommandLine

// The fields of an answer, which may be missing or of any type: another machine wrote them.
extension JSON {
  func string(_ name: String) -> String? {
    if case .string(let text)? = member(name) { text } else { nil }
  }

  func list(_ name: String) -> [JSON] {
    if case .array(let elements)? = member(name) { elements } else { [] }
  }

  /// The object with only some elements of one of its lists.
  func keeping(_ name: String, where isKept: (JSON) -> Bool) -> JSON {
    .object(members.map { $0.name == name ? (name, .array(list(name).filter(isKept))) : $0 })
  }

  /// A number that is not negative, without its fraction.
  func count(_ name: String) -> Int? { self[name].flatMap { 0..<1e18 ~= $0 ? Int($0) : nil } }

  func isTrue(_ name: String) -> Bool { member(name) == .boolean(true) }

  /// A field as a word that a terminal doesn't obey; a hyphen if there is none.
  func word(_ name: String) -> String {
    guard let value = member(name), value != .null else { return "-" }
    return ByteText.word(string(name) ?? value.line)
  }

  /// The value of a key, which comes in hexadecimal digits if it isn't UTF-8.
  var valueBytes: [UInt8] {
    guard let hex = string("hex") else { return Array((string("value") ?? "").utf8) }
    let digits = hex.compactMap(\.hexDigitValue)
    return (0..<digits.count / 2).map { UInt8(digits[2 * $0] << 4 | digits[2 * $0 + 1]) }
  }

  /// The value on one line, with escapes also for the control characters that JSON allows.
  var printableLine: String {
    line.unicodeScalars.reduce(into: "") { text, scalar in
      guard !ByteText.isPrintable(scalar) else { return text.unicodeScalars.append(scalar) }
      for unit in scalar.utf16 { text += "\\u" + String(unit, radix: 16).aligned(to: 4, with: "0") }
    }
  }
}
