/// Parses and formats command-line values: durations, counts and paths.
package enum ValueText {
  /// The duration units and their lengths in nanoseconds, from the longest to the shortest.
  fileprivate static let units: [(name: String, scale: Int64)] = [
    ("h", 3_600_000_000_000), ("min", 60_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000),
    ("us", 1_000),
  ]

  /// Parses a duration such as `500ms`, `1.5s` or `1m30s`; nil if it is malformed, negative or has
  /// no unit.
  package static func duration(_ text: String) -> Duration? {
    var (rest, smallerUnits, nanoseconds) = (text[...], units[...], 0.0)
    repeat {
      let digits = rest.prefix { !$0.isLetter }
      let name = rest.dropFirst(digits.count).prefix(while: \.isLetter)
      // systemd, Go and sleep(1) write minutes as `5m`, and systemd puts a space between the parts.
      smallerUnits = smallerUnits.drop { $0.name != (name == "m" ? "min" : name) }
      let hasSpace = rest.startIndex > text.startIndex && digits.first == " "
      guard let unit = smallerUnits.popFirst(),
        let number = decimal(digits.dropFirst(hasSpace ? 1 : 0))
      else { return nil }
      nanoseconds += (number * Double(unit.scale)).rounded()
      rest = rest[name.endIndex...]
    } while !rest.isEmpty
    return nanoseconds < 1e18 ? .nanoseconds(Int64(nanoseconds)) : nil
  }

  /// Parses a range of durations such as `1ms..5ms`.
  ///
  /// A single duration such as `1ms` means `1ms..1ms`.
  package static func durations(_ text: String) -> ClosedRange<Duration>? {
    let parts = text.split(separator: "..", omittingEmptySubsequences: false)
    guard parts.count <= 2, let first = parts.first, let last = parts.last,
      let low = duration(String(first)), let high = duration(String(last)), low <= high
    else { return nil }
    return low...high
  }

  /// Parses a nonnegative integer; `10_000` and `10,000` both mean 10000.
  ///
  /// - Throws: ``ValueProblem`` if a comma is not a thousands separator, because many people write
  ///   `2,5` for 2.5.
  package static func count(_ text: String) throws -> Int? {
    try wholeNumber(text).flatMap { Int(exactly: $0) }
  }

  package static func wholeNumber(_ text: String) throws -> UInt64? {
    let groups = text.split(separator: ",", omittingEmptySubsequences: false)
    let digits = groups.count > 1 ? groups.joined(separator: "") : text.filter { $0 != "_" }
    guard digits.utf8.allSatisfy(isDigit) else { return nil }
    let separatesThousands =
      1...3 ~= groups[0].utf8.count && groups[0].first != "0"
      && groups.dropFirst().allSatisfy { $0.utf8.count == 3 }
    guard groups.count == 1 || separatesThousands else {
      throw ValueProblem.rule("; commas may only separate thousands, as in 2,500")
    }
    return UInt64(digits)
  }

  package static func isDigit(_ byte: UInt8) -> Bool {
    UInt8(ascii: "0")...UInt8(ascii: "9") ~= byte
  }

  /// Validates a file path; nil if it is empty or contains control characters.
  ///
  /// This catches the carriage return that a script with Windows line endings adds to a line's last
  /// argument.
  package static func path(_ text: String) -> String? {
    let isPrintable = text.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control }
    return isPrintable && !text.isEmpty ? text : nil
  }

  /// Parses digits with at most one decimal point; rejects signs, exponents and `inf`.
  package static func decimal(_ text: some StringProtocol) -> Double? {
    text.utf8.allSatisfy { isDigit($0) || $0 == UInt8(ascii: ".") } ? Double(String(text)) : nil
  }
}

extension Duration {
  /// The duration in the largest unit that divides it evenly, such as `500ms`.
  package var text: String {
    let unit = ValueText.units.dropLast().first { nanoseconds > 0 && nanoseconds % $0.scale == 0 }
    return unit.map { "\(nanoseconds / $0.scale)\($0.name)" }
      ?? "\(NumberText.trimmed(milliseconds, 6))ms"
  }

  /// The duration in whole nanoseconds; durations parsed from the command line always fit.
  package var nanoseconds: Int64 { Int64(attoseconds / 1_000_000_000) }

  package var milliseconds: Double { Double(nanoseconds) / 1e6 }

  package var seconds: Double { Double(nanoseconds) / 1e9 }
}
