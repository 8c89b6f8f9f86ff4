/// Why a node with a ``PacketSealer`` refused a packet or a stream.
package enum SealFault: String, Error, Sendable, Hashable, CaseIterable {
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
package struct SealingMetrics: Sendable, Hashable {
  /// Packets encrypted and sent.
  package internal(set) var packetsSealed = 0
  /// Packets decrypted.
  package internal(set) var packetsOpened = 0
  /// Stream records encrypted and sent, of at most 16 KiB each.
  package internal(set) var recordsSealed = 0
  /// Stream records decrypted.
  package internal(set) var recordsOpened = 0
  /// Packets sent unencrypted.
  package internal(set) var packetsSentPlain = 0
  /// Unencrypted packets accepted.
  package internal(set) var packetsTakenPlain = 0
  /// Packets not sent because encrypting them failed.
  package internal(set) var packetsNotSealed = 0
  /// The number of peer sessions currently tracked for replay protection.
  package internal(set) var sessions = 0
  /// Packets refused.
  package internal(set) var refusedPackets = Refusals()
  /// Streams refused.
  package internal(set) var refusedStreams = Refusals()

  /// A count for each ``SealFault``.
  package struct Refusals: Sendable, Hashable {
    private var counts: [SealFault: Int] = [:]

    /// The number of refusals for this reason.
    package internal(set) subscript(fault: SealFault) -> Int {
      get { counts[fault, default: 0] }
      set { counts[fault] = newValue }
    }

    /// The total number of refusals.
    package var total: Int { counts.values.reduce(0, +) }
  }
}
