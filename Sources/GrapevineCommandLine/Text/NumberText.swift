/// Formats numbers for terminal output and result files.
package enum NumberText {
  /// Formats a number with exactly `digits` decimals, rounding half away from zero.
  package static func fixed(_ value: Double, _ digits: Int) -> String {
    var scale = 1.0
    for _ in 0..<digits { scale *= 10 }
    let scaled = (value.magnitude * scale).rounded()
    precondition(scaled < 1e18, "\(value) has too many digits to be printed")
    let sign = value < 0 && scaled > 0 ? "-" : ""
    let (whole, fraction) = Int(scaled).quotientAndRemainder(dividingBy: Int(scale))
    guard digits > 0 else { return "\(sign)\(whole)" }
    return "\(sign)\(whole)." + String(fraction).rightAligned(to: digits, with: "0")
  }

  /// Formats a number with at most `digits` decimals and no trailing zeros.
  package static func trimmed(_ value: Double, _ digits: Int) -> String {
    var text = fixed(value, digits)
    guard text.contains(".") else { return text }
    while text.hasSuffix("0") { text.removeLast() }
    if text.hasSuffix(".") { text.removeLast() }
    return text
  }

  /// Formats a size in B, KiB or MiB.
  package static func bytes(_ count: Int) -> String {
    switch count.magnitude {
    case ..<10_240: "\(count) B"
    case ..<10_485_760: "\(fixed(Double(count) / 1_024, 1)) KiB"
    default: "\(fixed(Double(count) / 1_048_576, 1)) MiB"
    }
  }
}

extension Double {
  /// Formats the number with exactly `digits` decimals.
  package func fixed(_ digits: Int) -> String { NumberText.fixed(self, digits) }
}
