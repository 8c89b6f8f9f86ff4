package import GrapevineCore
package import GrapevineTransport

/// Parses the bytes of an inbound tunnel into its preamble and packets.
///
/// It buffers at most one partial packet, and allocates only for the bytes that have arrived.
package struct TunnelReader {
  /// The sender's advertised address; nil until the preamble is complete.
  package private(set) var sender: Endpoint?
  /// Whether a check has arrived and still needs a confirmation.
  package var hasCheck = false
  private var held: [UInt8] = []

  package init() {}
}

/// An error for bytes that violate the tunnel wire format.
package struct MalformedTunnel: Error {}

extension TunnelReader {
  /// The number of buffered bytes of a partial preamble or packet.
  package var heldByteCount: Int { held.count }

  /// Parses `bytes` from `offset` on, and appends packets to the inbox until it is full.
  ///
  /// Packets parsed before an error stay in the inbox.
  package mutating func read(
    _ bytes: Span<UInt8>,
    _ offset: inout Int,
    into inbox: DatagramInbox
  ) throws(MalformedTunnel) {
    while offset < bytes.count, inbox.count < DatagramInbox.capacity {
      guard let sender else {
        try readPreamble(bytes, &offset)
        continue
      }
      if held.isEmpty, let size = try packetSize(bytes.extracting(offset...)),
        bytes.count - offset >= TunnelFormat.lengthSize + size
      {
        let start = offset + TunnelFormat.lengthSize
        hasCheck =
          Self.take(bytes.extracting(start..<(start + size)), from: sender, inbox) || hasCheck
        offset = start + size
        continue
      }
      guard held.fill(to: TunnelFormat.lengthSize, bytes, &offset),
        let size = try packetSize(held.span),
        held.fill(to: TunnelFormat.lengthSize + size, bytes, &offset)
      else { return }
      let isCheck = Self.take(held.span.extracting(TunnelFormat.lengthSize...), from: sender, inbox)
      hasCheck = hasCheck || isCheck
      held = []
    }
  }

  /// Appends a packet to the inbox unless it is a check; returns whether it is a check.
  private static func take(_ packet: Span<UInt8>, from sender: Endpoint, _ inbox: DatagramInbox)
    -> Bool
  {
    guard packet.count > 1 || packet[0] != TunnelFormat.check else { return true }
    inbox.append(packet, from: sender)
    return false
  }

  /// Reads the length prefix at the start of `bytes`; nil if the prefix is incomplete.
  private func packetSize(_ bytes: Span<UInt8>) throws(MalformedTunnel) -> Int? {
    guard bytes.count >= TunnelFormat.lengthSize else { return nil }
    let size = Int(bytes[0]) | Int(bytes[1]) << 8
    guard 1...TunnelFormat.packetLimit ~= size else { throw MalformedTunnel() }
    return size
  }

  private mutating func readPreamble(
    _ bytes: Span<UInt8>,
    _ offset: inout Int
  ) throws(MalformedTunnel) {
    // The magic, the version and the address family.
    let headSize = 3
    guard held.fill(to: headSize, bytes, &offset) else {
      try checkHead()
      return
    }
    try checkHead()
    let size = headSize + (held[2] == 4 ? 4 : 16) + 2
    guard held.fill(to: size, bytes, &offset) else { return }
    var reader = WireReader(2..<size)
    do throws(MalformedDatagram) {
      let endpoint = try Section.readEndpoint(held.span, &reader)
      guard endpoint.port != 0, !endpoint.isUnspecified else { throw .malformed }
      sender = endpoint
    } catch {
      throw MalformedTunnel()
    }
    held = []
  }

  private func checkHead() throws(MalformedTunnel) {
    guard held.first != nil else { return }
    let isRight =
      held[0] == TunnelFormat.magic
      && (held.count < 2 || held[1] == TunnelFormat.version)
      && (held.count < 3 || held[2] == 4 || held[2] == 6)
    guard isRight else { throw MalformedTunnel() }
  }
}
