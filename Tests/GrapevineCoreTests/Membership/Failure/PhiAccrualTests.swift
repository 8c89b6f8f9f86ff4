import Glibc
import GrapevineCore
import Testing

/// Compares the table of deviations with the C library's normal distribution.
struct PhiAccrualTests {
  /// Phi of a gap that lies `deviations` standard deviations above the mean.
  static func phi(_ deviations: Double) -> Double {
    -log10(erfc(deviations / 2.0.squareRoot()) / 2)
  }

  /// Finds by bisection the number of standard deviations at which `phi` is reached.
  static func deviations(phi: Int) -> Double {
    var lower = 0.0
    var upper = 30.0
    while upper - lower > 1e-9 {
      let middle = (lower + upper) / 2
      if self.phi(middle) < Double(phi) { lower = middle } else { upper = middle }
    }
    return lower
  }

  @Test func `the table matches the normal distribution to a thousandth of a deviation`() {
    #expect(PhiAccrual.phiMaximum == 128)
    for phi in 1...PhiAccrual.phiMaximum {
      let exact = Self.deviations(phi: phi) * 1_000
      let held = Double(PhiAccrual.deviations(phi: phi))
      #expect(abs(exact - held) <= 0.501, "phi \(phi): \(held) for \(exact)")
    }
  }

  @Test func `the deviations grow with phi, and are clamped at both ends of the table`() {
    for phi in 1..<PhiAccrual.phiMaximum {
      #expect(PhiAccrual.deviations(phi: phi) < PhiAccrual.deviations(phi: phi + 1))
    }
    let last = PhiAccrual.deviations(phi: PhiAccrual.phiMaximum)
    #expect(PhiAccrual.deviations(phi: PhiAccrual.phiMaximum + 1) == last)
    #expect(PhiAccrual.deviations(phi: .max) == last)
    #expect(PhiAccrual.deviations(phi: 0) == PhiAccrual.deviations(phi: 1))
    #expect(PhiAccrual.deviations(phi: .min) == PhiAccrual.deviations(phi: 1))
  }
}
