package import GrapevineCommandLine

extension NumberText {
  /// Formats a time in milliseconds.
  ///
  /// Times below 10 ms get three decimals, times below a second get one, and longer times get none.
  package static func milliseconds(_ value: Double) -> String {
    fixed(value, value < 10 ? 3 : value < 1_000 ? 1 : 0)
  }
}

extension Double {
  /// The number as a size in B, KiB or MiB.
  package var asBytes: String { NumberText.bytes(Int(rounded())) }
}
