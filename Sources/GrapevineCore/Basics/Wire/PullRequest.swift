/// The terms of a pull: how much the answer may carry, and the number that the answer repeats.
///
/// It travels as a digest's request for the member key 0.
package struct PullRequest: Sendable, Hashable {
  package var sequence: SequenceNumber
  /// The number of packets that the sender's link can take at once.
  package var window: Int
  /// Whether the sender's link may be full, so that it prefers packets to a stream.
  package var isPaced: Bool
  /// The number of leading bytes that the sender has of a section that arrives in pieces.
  package var offset: Int
  /// Whether the sender asks for a ``Parcel``, because its streams fail.
  package var wantsParcel: Bool = false

  /// The largest window, in packets.
  package static let windowLimit: Int = 64
  /// The number of answers that share a window.
  static let answersPerWindow: Int = 4

  package init(sequence: SequenceNumber, window: Int, isPaced: Bool, offset: Int = 0) {
    self.sequence = sequence
    self.window = window
    self.isPaced = isPaced
    self.offset = offset
  }

  init?(_ entry: DigestEntry) {
    guard entry.key == .lowest, entry.progress.version > 0 else { return nil }
    let bits = entry.progress.compacted
    self.init(
      sequence: entry.statusHash,
      window: Int(min(entry.progress.version, UInt64(Self.windowLimit))),
      isPaced: bits & 1 != 0,
      offset: Int(bits >> 2 & 0xFFFF_FFFF)
    )
    wantsParcel = bits >> 34 & 1 != 0
  }

  package var entry: DigestEntry {
    let bits: Int = (isPaced ? 1 : 0) | 2 | offset << 2 | (wantsParcel ? 1 << 34 : 0)
    let terms = Progress(version: Version(window), compacted: Version(bits))
    return DigestEntry(key: .lowest, progress: terms, statusHash: sequence)
  }
}
