internal import GrapevineCommandLine

// Lenient accessors for status page responses, whose fields may be missing or have the wrong type.
extension JSON {
  func string(_ name: String) -> String? {
    if case .string(let text)? = member(name) { text } else { nil }
  }

  func list(_ name: String) -> [JSON] {
    if case .array(let elements)? = member(name) { elements } else { [] }
  }

  /// Returns the object with the array `name` filtered by `isKept`.
  func filtering(_ name: String, where isKept: (JSON) -> Bool) -> JSON {
    .object(members.map { $0.name == name ? (name, .array(list(name).filter(isKept))) : $0 })
  }

  /// Returns a field as a nonnegative integer, dropping any fraction.
  func count(_ name: String) -> Int? { self[name].flatMap { 0..<1e18 ~= $0 ? Int($0) : nil } }

  func isTrue(_ name: String) -> Bool { member(name) == .boolean(true) }

  /// Returns a field as one word that is safe to print to a terminal, or `-` if it is missing.
  func word(_ name: String) -> String {
    guard let value = member(name), value != .null else { return "-" }
    return ByteText.word(string(name) ?? value.line)
  }

  /// A key's value or its start; a value that isn't UTF-8 is in `hex`.
  var valueBytes: [UInt8] {
    guard let hex = string("hex") else {
      return Array((string("value") ?? string("preview") ?? "").utf8)
    }
    let digits = hex.compactMap(\.hexDigitValue)
    return (0..<digits.count / 2).map { UInt8(digits[2 * $0] << 4 | digits[2 * $0 + 1]) }
  }
}
