package import GrapevineCommandLine
internal import GrapevineHashing

// The kinds of values that only the options of `eval` have.
extension ValueText {
  /// Parses a size in bytes such as `4096`, `64KiB` or `1MiB`.
  ///
  /// - Throws: ``ValueProblem`` if a comma is not a thousands separator; see ``count(_:)``.
  package static func size(_ text: String) throws -> Int? {
    let units = [("KiB", 1_024), ("MiB", 1_048_576)]
    let (unit, scale) = units.first { text.hasSuffix($0.0) } ?? ("", 1)
    guard let number = try count(String(text.dropLast(unit.count))) else { return nil }
    let (product, overflow) = number.multipliedReportingOverflow(by: scale)
    return overflow ? nil : product
  }

  /// Parses a comma-separated list of up to 100 integers, each in `range`.
  package static func counts(_ text: String, in range: ClosedRange<Int>) -> [Int]? {
    let parts = text.split(separator: ",", omittingEmptySubsequences: false)
    let counts = parts.compactMap { try? count(String($0)) }.filter(range.contains)
    return counts.count == parts.count && counts.count <= 100 ? counts : nil
  }

  /// Parses a random seed, given in decimal, as `0x…`, or as a 40-digit commit ID to be hashed.
  ///
  /// - Throws: ``ValueProblem`` if a comma is not a thousands separator; see ``count(_:)``.
  package static func seed(_ text: String) throws -> UInt64? {
    if text.utf8.count == 40, text.utf8.allSatisfy({ isDigit($0) || 0x61...0x66 ~= $0 }) {
      return XXH64.hash(text.utf8)
    }
    guard text.hasPrefix("0x") else { return try wholeNumber(text) }
    let digits = text.dropFirst(2)
    return digits.first == "+" ? nil : UInt64(digits, radix: 16)
  }

  /// Formats a range in the syntax that ``durations(_:)`` parses.
  package static func text(_ durations: ClosedRange<Duration>) -> String {
    let bounds = [durations.lowerBound, durations.upperBound].map(\.text)
    return bounds[0] == bounds[1] ? bounds[0] : bounds.joined(separator: "..")
  }
}
