/// The number that matches an ack to its ping, or a reply to its request.
package typealias SequenceNumber = UInt32

/// The body of a ping or an ack: the target, and optionally a claim about the target's status.
package struct Ping: Sendable {
  /// The number of bytes before the section.
  package static let headerSize = 12

  package var sequence: SequenceNumber
  /// The member that must answer.
  ///
  /// If a different member now uses the target's address, that member must not answer.
  package var target: MemberKey
  /// A claim about the target, included so that the target can refute it.
  package var section: Section?

  package init(sequence: SequenceNumber, target: MemberKey, section: Section? = nil) {
    self.sequence = sequence
    self.target = target
    self.section = section
  }

  /// Reads the introduction from the packet of this ping or ack; nil if it has none.
  package func introduction(in packet: Span<UInt8>) throws(MalformedDatagram) -> Introduction? {
    guard let section, section.claim == nil else { return nil }
    let start = WireReader(PacketHeader.size + Self.headerSize..<packet.count)
    return try Introduction.find(packet, inSectionAt: start)
  }

  /// Writes the sequence number and the target, which precede the section.
  package func writeHeader(to bytes: inout [UInt8]) {
    bytes.appendFixed(UInt64(sequence), size: 4)
    bytes.appendFixed(target.rawValue, size: 8)
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Ping {
    let sequence = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    let target = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    var ping = Ping(sequence: sequence, target: target)
    guard !reader.isAtEnd else { return ping }
    let section = try Section.read(bytes, &reader)
    guard reader.isAtEnd, section.key == target else { throw .malformed }
    ping.section = section
    return ping
  }
}

/// The body of an indirect probe: a request to ping a member on the sender's behalf.
package struct PingRequest: Hashable, Sendable {
  package var sequence: SequenceNumber
  package var target: MemberKey

  package init(sequence: SequenceNumber, target: MemberKey) {
    self.sequence = sequence
    self.target = target
  }

  /// Writes the request, which has the same format as a ping's header.
  package func write(to bytes: inout [UInt8]) {
    Ping(sequence: sequence, target: target).writeHeader(to: &bytes)
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> PingRequest {
    let ping = try Ping.read(bytes, &reader)
    guard ping.section == nil else { throw .malformed }
    return PingRequest(sequence: ping.sequence, target: ping.target)
  }
}
