internal import Glibc

/// Maps values to positions along a plot axis, and chooses the ticks.
struct Scale: Sendable, Equatable {
  enum Kind: Sendable, Equatable {
    case linear
    /// Equal ratios have equal lengths, so only positive values can be shown.
    case logarithmic
  }

  let kind: Kind
  let low: Double
  let high: Double

  init(_ kind: Kind, _ low: Double, _ high: Double) {
    precondition(low < high, "an axis from \(low) to \(high)")
    precondition(kind == .linear || low > 0, "a logarithmic axis from \(low)")
    self.kind = kind
    self.low = low
    self.high = high
  }

  /// Returns the position of `value` as a fraction of the axis, clamped to `0...1`.
  func position(_ value: Double) -> Double {
    let share =
      switch kind {
      case .linear: (value - low) / (high - low)
      case .logarithmic:
        value > 0 ? (log10(value) - log10(low)) / (log10(high) - log10(low)) : 0
      }
    return min(1, max(0, share))
  }

  /// Returns a logarithmic scale between the powers of ten that enclose all `values`.
  ///
  /// The scale runs from 1 to 10 if no value is positive.
  static func decades(of values: [Double]) -> Scale {
    let positive = values.filter { $0 > 0 && $0.isFinite }
    guard let least = positive.min(), let most = positive.max() else {
      return Scale(.logarithmic, 1, 10)
    }
    let low = floor(log10(least) + 1e-9)
    let high = max(low + 1, ceil(log10(most) - 1e-9))
    return Scale(.logarithmic, pow(10, low), pow(10, high))
  }

  /// Returns a linear scale from zero to a round number that covers all `values`.
  static func fromZero(_ values: [Double]) -> Scale {
    let most = values.filter(\.isFinite).max() ?? 0
    guard most > 0 else { return Scale(.linear, 0, 1) }
    let step = Scale.step(most)
    return Scale(.linear, 0, ceil(most / step - 1e-9) * step)
  }

  /// The tick marks, which lie at round values.
  var ticks: [Double] {
    switch kind {
    case .linear:
      let step = Scale.step(high - low)
      let count = Int(((high - low) / step + 1e-9).rounded(.down))
      return (0...count).map { low + Double($0) * step }
    case .logarithmic:
      let first = Int(ceil(log10(low) - 1e-9))
      let last = Int(floor(log10(high) + 1e-9))
      guard first <= last else { return [low, high] }
      let decades = (first...last).map { pow(10, Double($0)) }
      guard decades.count <= 2 else { return decades }
      return decades.flatMap { [$0, 2 * $0, 5 * $0] }.filter { low...high ~= $0 }
    }
  }

  /// Returns a tick spacing that divides `span` into 4 to 10 steps.
  ///
  /// The spacing is 1, 2 or 5 times a power of ten.
  private static func step(_ span: Double) -> Double {
    let rough = span / 4
    let power = pow(10, floor(log10(rough) + 1e-9))
    let factor = [5.0, 2, 1].first { $0 * power <= rough * (1 + 1e-9) } ?? 1
    return factor * power
  }
}
