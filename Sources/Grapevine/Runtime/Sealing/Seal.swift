package import GrapevineCore

/// The size limits and key derivation contexts of the encrypted format; see
/// docs/internals/wire-format.md.
package enum Seal {
  package static let tagSize = 16
  /// The number of bytes that sealing adds to a packet.
  package static let packetOverhead = SealHead.size + tagSize
  /// The maximum plaintext size of a stream record.
  package static let recordLimit = 16_384
  /// The maximum plaintext size of the first record in each direction: a hello or a refusal.
  ///
  /// It limits how much is buffered for a peer that has not yet proved that it has a key.
  package static let firstRecordLimit = 1_024
  /// The size of the length prefix of a record.
  package static let lengthPrefixSize = 2
  /// The number of packets after which a node starts a new session.
  ///
  /// AES-GCM has a wide safety margin for this many maximum-size packets under one key, and the
  /// counter stays far from overflow.
  package static let sessionLimit: UInt64 = 1 << 23

  /// The purpose of a derived key; each kind of traffic and each direction has its own key.
  package enum Use: UInt8 {
    case packets = 1
    /// The opener's first record on a stream.
    case opening = 2
    /// The opener's remaining records.
    case opener = 3
    /// All records from the side that accepted the stream.
    case answerer = 4
  }

  /// Builds the key derivation context from the key's purpose, the cluster's label and `heads`.
  package static func context(_ use: Use, label: [UInt8], _ heads: [SealHead]) -> [UInt8] {
    var bytes = Array("grapevine sealed 1".utf8)
    bytes.append(use.rawValue)
    bytes.append(UInt8(label.count))
    bytes += label
    for head in heads {
      bytes.appendFixed(head.sender.rawValue, size: 8)
      bytes.appendFixed(head.session, size: 8)
      // All packets of a session share one key, but each stream has its own.
      if use != .packets { bytes.appendFixed(head.number, size: 8) }
    }
    return bytes
  }
}

/// The cleartext header that precedes a sealed packet and each direction of a sealed stream.
package struct SealHead: Hashable, Sendable {
  package static let size = 32
  /// The first byte, which no unencrypted packet or stream starts with.
  package static let magic = PacketHeader.sealedMagic
  package static let version: UInt8 = 1

  package enum Kind: UInt8 {
    case packet = 1
    case opening = 2
    case answer = 3
  }

  package var kind: Kind
  package var key: SealingKeyID
  package var sender: MemberKey
  package var session: UInt64
  package var number: UInt64

  package init(
    kind: Kind,
    key: SealingKeyID,
    sender: MemberKey,
    session: UInt64,
    number: UInt64
  ) {
    self.kind = kind
    self.key = key
    self.sender = sender
    self.session = session
    self.number = number
  }

  package func write(to bytes: inout [UInt8]) {
    bytes.append(Self.magic)
    bytes.append(Self.version)
    bytes.append(kind.rawValue)
    bytes.append(0)
    bytes.appendFixed(UInt64(key.rawValue), size: 4)
    bytes.appendFixed(sender.rawValue, size: 8)
    bytes.appendFixed(session, size: 8)
    bytes.appendFixed(number, size: 8)
  }

  /// Parses a head, which must be of the given kind.
  package static func read(_ bytes: Span<UInt8>, _ kind: Kind) throws(SealFault) -> SealHead {
    guard bytes.count >= size, bytes[0] == magic, bytes[1] == version, bytes[2] == kind.rawValue,
      bytes[3] == 0
    else { throw .malformed }
    return SealHead(
      kind: kind,
      key: SealingKeyID(rawValue: UInt32(truncatingIfNeeded: readInteger(bytes, at: 4, size: 4))),
      sender: MemberKey(rawValue: readInteger(bytes, at: 8, size: 8)),
      session: readInteger(bytes, at: 16, size: 8),
      number: readInteger(bytes, at: 24, size: 8)
    )
  }

  /// Reads a little-endian integer of `size` bytes at `offset`.
  static func readInteger(_ bytes: Span<UInt8>, at offset: Int, size: Int) -> UInt64 {
    var value: UInt64 = 0
    for index in (offset..<(offset + size)).reversed() { value = value << 8 | UInt64(bytes[index]) }
    return value
  }
}
