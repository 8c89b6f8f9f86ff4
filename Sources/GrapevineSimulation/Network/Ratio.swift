package import GrapevineCore

/// A probability stored as a fraction of integers, so that rounding can't affect a run.
package struct Ratio: Sendable, Hashable {
  package let numerator: UInt64
  package let denominator: UInt64

  package init(_ numerator: UInt64, outOf denominator: UInt64) {
    precondition(
      denominator > 0 && numerator <= denominator,
      "\(numerator) out of \(denominator) is no share"
    )
    self.numerator = numerator
    self.denominator = denominator
  }

  /// Creates the ratio nearest to `fraction`, in billionths.
  package init(_ fraction: Double) {
    precondition((0...1).contains(fraction), "\(fraction) is no share of a whole")
    self.init(UInt64(fraction * 1e9 + 0.5), outOf: 1_000_000_000)
  }

  /// The ratio as a floating-point number, for comparisons.
  var fraction: Double { Double(numerator) / Double(denominator) }

  package static let never = Ratio(0, outOf: 1)
  package static let always = Ratio(1, outOf: 1)

  package static func percent(_ count: UInt64) -> Ratio { Ratio(count, outOf: 100) }

  /// Returns true with this probability; a probability of zero consumes no random number.
  package func sample(_ random: inout Xoshiro256) -> Bool {
    numerator > 0 && random.chance(numerator, outOf: denominator)
  }
}

extension Ratio: CustomStringConvertible {
  /// The ratio as a percentage, such as `12.5 %`.
  package var description: String {
    guard numerator > 0 else { return "never" }
    let tenths = (1_000 * numerator + denominator / 2) / denominator
    return tenths % 10 == 0 ? "\(tenths / 10) %" : "\(tenths / 10).\(tenths % 10) %"
  }
}
