/// The lookup table for ``Rendezvous``, which scores each peer for a key; the lowest score wins.
@usableFromInline
struct RendezvousTable: PlacementTable {
  private let hashes: [UInt64]
  /// Each peer's weight; empty if all weights are equal.
  private let weights: [Double]
  /// 2⁻⁶³ divided by each peer's weight, precomputed for the lower bound of a score.
  private let scales: [Double]

  @usableFromInline
  init(_ roster: Roster, _ settings: Void) {
    hashes = roster.hashes
    let areEqual = roster.entries.allSatisfy { $0.weight == roster.entries[0].weight }
    weights = areEqual ? [] : roster.weights.map(Double.init)
    scales = weights.map { 1 / (9_223_372_036_854_775_808 * $0) }
  }
}

extension RendezvousTable {
  /// Divides the weights by their greatest common divisor.
  @usableFromInline
  static func shares(ofWeights weights: [Int], _ settings: Void) -> [Int] {
    let divisor = weights.reduce(0, Self.greatestCommonDivisor)
    return weights.map { $0 / divisor }
  }

  private static func greatestCommonDivisor(_ first: Int, _ second: Int) -> Int {
    var (first, second) = (first, second)
    while second != 0 { (first, second) = (second, first % second) }
    return first
  }

  @usableFromInline
  var memorySize: Int { 8 * (hashes.count + weights.count + scales.count) }

  @usableFromInline
  func owner(of key: UInt64) -> Int {
    weights.isEmpty ? unweightedOwner(of: key) : weightedOwner(of: key)
  }

  private func unweightedOwner(of key: UInt64) -> Int {
    var owner = 0
    var minScore = UInt64.max
    for index in hashes.indices {
      let score = xorShiftMultiply(key ^ hashes[index])
      // On a tie, the peer whose name sorts first wins.
      if score < minScore { (owner, minScore) = (index, score) }
    }
    return owner
  }

  private func weightedOwner(of key: UInt64) -> Int {
    var owner = 0
    var minScore = Double.infinity
    for index in hashes.indices {
      let number = xorShiftMultiply(key ^ hashes[index])
      guard lowerBound(number, index) <= minScore else { continue }
      let score = negativeLog(ofComplement: number) / weights[index]
      if score < minScore { (owner, minScore) = (index, score) }
    }
    return owner
  }

  /// Returns a lower bound for a score that is cheap to compute.
  ///
  /// The bound follows from −ln(1 − x) ≥ x, and leaves a margin for rounding errors.
  private func lowerBound(_ number: UInt64, _ index: Int) -> Double {
    Double(Int64(truncatingIfNeeded: number >> 1)) * scales[index] * 0.999_999
  }

  @usableFromInline
  func forEachOwner(of key: UInt64, _ body: (Int) -> Bool) {
    if weights.isEmpty {
      Self.forEachOwner(count: hashes.count, body) { (index, _) -> UInt64 in
        xorShiftMultiply(key ^ hashes[index])
      }
    } else {
      Self.forEachOwner(count: hashes.count, body) { (index, cutoff) -> Double in
        let number = xorShiftMultiply(key ^ hashes[index])
        let bound = lowerBound(number, index)
        if let cutoff, bound > cutoff { return bound }
        return negativeLog(ofComplement: number) / weights[index]
      }
    }
  }

  /// Calls `body` with each peer index in order of ascending score, breaking ties by index.
  ///
  /// If a peer's exact score is above `cutoff`, the `score` closure may return any value above
  /// `cutoff`.
  @inline(__always)
  private static func forEachOwner<Score: Comparable>(
    count: Int,
    _ body: (Int) -> Bool,
    score: (_ index: Int, _ cutoff: Score?) -> Score
  ) {
    var last: (score: Score, index: Int)?
    // Most callers need few owners, and repeated linear scans are then much faster than sorting.
    for _ in 0..<min(count, 16) {
      var best: (score: Score, index: Int)?
      for index in 0..<count {
        let score = score(index, best?.score)
        if let best, score >= best.score { continue }
        if let last, (score, index) <= last { continue }
        best = (score, index)
      }
      guard let best, body(best.index) else { return }
      last = best
    }
    guard let last, count > 16 else { return }
    let rest = (0..<count)
      .map { (score: score($0, nil), index: $0) }
      .filter { $0 > last }
      .sorted { $0 < $1 }
    for (_, index) in rest {
      guard body(index) else { return }
    }
  }
}

/// The xorshift* step (Vigna, 2016), which mixes a key and a name into a score.
func xorShiftMultiply(_ number: UInt64) -> UInt64 {
  var number = number
  number ^= number >> 12
  number ^= number << 25
  number ^= number >> 27
  return number &* 2_685_821_657_736_338_717
}

/// Computes −ln(1 − `number` / 2⁶⁴) with the same result on every machine.
///
/// It uses only the four basic arithmetic operations, which IEEE 754 defines exactly.
func negativeLog(ofComplement number: UInt64) -> Double {
  // ln(y) = 2 × artanh((y − 1) / (y + 1)). For y close to 1, compute 1 − y directly from `number`
  // to avoid losing precision.
  guard number >= 1 << 62 else {
    let part = Double(number) / 18_446_744_073_709_551_616
    return 2 * artanh(part / (2 - part))
  }
  // 1 − number / 2⁶⁴ = rest / 2⁶⁴, with rest = fraction × 2^(63 − shift), and fraction from 1 to 2.
  let rest = 0 &- number
  let shift = rest.leadingZeroBitCount
  let fraction = Double(rest << UInt64(shift)) / 9_223_372_036_854_775_808
  return Double(shift + 1) * 0.693_147_180_559_945_3
    - 2 * artanh((fraction - 1) / (fraction + 1))
}

/// Computes the inverse hyperbolic tangent by its power series, for arguments from 0 to 1/3.
private func artanh(_ ratio: Double) -> Double {
  let square = ratio * ratio
  var sum = 0.0
  var divisor = 35.0
  while divisor > 0 {
    sum = sum * square + 1 / divisor
    divisor -= 2
  }
  return ratio * sum
}
