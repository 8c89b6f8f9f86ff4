/// A request for a voter's consent to a lease in a lock ring.
package struct LeaseRequest: Hashable, Sendable {
  package var ring: RingID
  /// The sender's `majorityOf`, or zero for a canvass.
  package var size: UInt8
  /// The sender's gossip interval, which determines the length of its lease.
  package var interval: TimeAmount
  /// Whether the sender only tests the connection, and must not be remembered.
  package var isPreVote: Bool

  package init(ring: RingID, size: UInt8, interval: TimeAmount, isPreVote: Bool) {
    self.ring = ring
    self.size = size
    self.interval = interval
    self.isPreVote = isPreVote
  }

  func write(to bytes: inout [UInt8]) {
    bytes.appendFixed(ring, size: 8)
    bytes.append(size)
    bytes.appendVarint(interval.nanoseconds)
    bytes.append(isPreVote ? 1 : 0)
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> LeaseRequest
  {
    LeaseRequest(
      ring: try reader.fixed(bytes, size: 8),
      size: try reader.byte(bytes),
      interval: .nanoseconds(try reader.varint(bytes)),
      isPreVote: try LockFormat.readFlag(bytes, &reader)
    )
  }
}

/// A member's reply to a ``LeaseRequest``.
package struct LeaseReply: Hashable, Sendable {
  package var ring: RingID
  /// The other members that may have a lease with the sender's vote, or nil if it abstains.
  package var askers: [MemberKey]?

  /// The maximum number of members in a reply.
  package static let askerLimit: Int = 128

  package init(ring: RingID, askers: [MemberKey]?) {
    self.ring = ring
    self.askers = askers
  }

  /// Returns how many members fit in a packet, after the sequence number, topic, ring and flag.
  static func capacity(packetSize: Int) -> Int {
    min(askerLimit, (packetSize - PacketHeader.size - 14) / 8)
  }

  func write(to bytes: inout [UInt8]) {
    bytes.appendFixed(ring, size: 8)
    bytes.append(askers == nil ? 0 : 1)
    for asker in askers ?? [] { bytes.appendFixed(asker.rawValue, size: 8) }
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> LeaseReply
  {
    let ring = try reader.fixed(bytes, size: 8)
    guard try LockFormat.readFlag(bytes, &reader) else {
      return LeaseReply(ring: ring, askers: nil)
    }
    var askers: [MemberKey] = []
    while !reader.isAtEnd {
      guard askers.count < askerLimit else { throw .malformed }
      askers.append(MemberKey(rawValue: try reader.fixed(bytes, size: 8)))
    }
    return LeaseReply(ring: ring, askers: askers)
  }
}
