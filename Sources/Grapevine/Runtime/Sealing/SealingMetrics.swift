/// Why a node with a ``PacketSealer`` refused a packet or a stream.
public enum SealFault: String, Error, Sendable, Hashable, CaseIterable, Codable,
  CodingKeyRepresentable
{
  /// The data was encrypted with a key that this node doesn't have.
  case unknownKey
  /// The authentication tag is invalid: the data was forged or modified in transit.
  case badTag
  /// The data was received before, or is too old for the replay check.
  case replayed
  /// The data wasn't encrypted, and this node requires encryption.
  case plain
  /// The decrypted data names a sender other than the node that encrypted it.
  case senderMismatch
  /// The data violates the wire format.
  case malformed
}

/// The encryption counters of a node with a ``PacketSealer``, since it started.
public struct SealingMetrics: Sendable, Hashable, Codable {
  /// Packets encrypted and sent.
  public internal(set) var packetsSealed = 0
  /// Packets decrypted.
  public internal(set) var packetsOpened = 0
  /// Stream records encrypted and sent, of at most 16 KiB each.
  public internal(set) var recordsSealed = 0
  /// Stream records decrypted.
  public internal(set) var recordsOpened = 0
  /// Packets sent unencrypted.
  public internal(set) var packetsSentPlain = 0
  /// Unencrypted packets accepted.
  public internal(set) var packetsTakenPlain = 0
  /// Packets not sent because encrypting them failed.
  public internal(set) var packetsNotSealed = 0
  /// The number of peer sessions currently tracked for replay protection.
  public internal(set) var sessions = 0
  /// Packets refused.
  public internal(set) var refusedPackets = Refusals()
  /// Streams refused.
  public internal(set) var refusedStreams = Refusals()

  init() {}

  /// A count for each ``SealFault``.
  public struct Refusals: Sendable, Hashable, Codable {
    private var counts: [SealFault: Int] = [:]

    init() {}

    /// The number of refusals for this reason.
    public internal(set) subscript(fault: SealFault) -> Int {
      get { counts[fault, default: 0] }
      set { counts[fault] = newValue }
    }

    /// The total number of refusals.
    public var total: Int { counts.values.reduce(0, +) }
  }
}

extension SealingMetrics.Refusals: CustomStringConvertible {
  /// The reasons that occurred with their counts, such as `badTag 2, replayed 1`, or `none`.
  public var description: String {
    let parts = SealFault.allCases.filter { self[$0] > 0 }.map { "\($0) \(self[$0])" }
    return parts.isEmpty ? "none" : parts.joined(separator: ", ")
  }
}

extension SealingMetrics: CustomStringConvertible {
  /// All counts on one line.
  public var description: String {
    """
    packets \(packetsSealed) encrypted, \(packetsOpened) decrypted, \(packetsSentPlain) sent \
    unencrypted, \(packetsTakenPlain) accepted unencrypted, \(packetsNotSealed) not sent; \
    records \(recordsSealed) encrypted, \(recordsOpened) decrypted; sessions \(sessions); \
    refused packets: \(refusedPackets); refused streams: \(refusedStreams)
    """
  }
}
