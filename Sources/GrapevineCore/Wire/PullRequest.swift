/// The terms of a pull: how much the answer may carry, and the number that the answer repeats.
///
/// It travels as a digest's request for the member key 0. A release without pulls knows no such
/// member, and answers the other requests as usual.
package struct PullRequest: Sendable, Hashable {
  package var sequence: SequenceNumber
  /// The number of packets that the sender's link can take at once.
  package var window: Int
  /// Whether the sender's link may be full, so that it prefers packets to a stream.
  package var isPaced: Bool

  /// The largest window, in packets.
  package static let windowLimit: Int = 64
  /// The number of answers that share a window.
  static let answersPerWindow: Int = 4
  /// The smallest window, which shows that too many packets are lost for entries in pieces.
  static let windowMinimum: Int = 2

  package init(sequence: SequenceNumber, window: Int, isPaced: Bool) {
    self.sequence = sequence
    self.window = window
    self.isPaced = isPaced
  }

  init?(_ entry: DigestEntry) {
    guard entry.key == .lowest, entry.progress.version > 0 else { return nil }
    self.init(
      sequence: entry.statusHash,
      window: Int(min(entry.progress.version, UInt64(Self.windowLimit))),
      isPaced: entry.progress.compacted & 1 == 1
    )
  }

  package var entry: DigestEntry {
    let terms = Progress(version: Version(window), compacted: isPaced ? 1 : 0)
    return DigestEntry(key: .lowest, progress: terms, statusHash: sequence)
  }
}
