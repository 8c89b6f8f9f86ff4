package import GrapevineCore

/// The error that reports a failed check, with the seed, time and node needed to reproduce it.
package struct Violation: Error, Sendable, CustomStringConvertible {
  /// The name of the ``Check`` that failed.
  package let check: String
  /// The guarantee that was violated.
  package let reason: String
  package let seed: UInt64
  package let time: Instant
  package let node: Int
  package let detail: String

  package init(
    check: String,
    reason: String,
    seed: UInt64,
    time: Instant,
    node: Int,
    detail: String
  ) {
    (self.check, self.reason, self.seed) = (check, reason, seed)
    (self.time, self.node, self.detail) = (time, node, detail)
  }

  package var description: String {
    let milliseconds = time.nanoseconds / 1_000_000
    return "\(check): node \(node) after \(milliseconds) ms: \(detail) (\(reason)); "
      + "seed 0x\(String(seed, radix: 16))"
  }
}
