package import GrapevineCore
package import GrapevineTransport

/// Parses the bytes of an inbound tunnel into its preamble and packets.
///
/// It buffers at most one partial packet, and allocates only for the bytes that have arrived.
package struct TunnelReader {
  /// The sender's advertised address; nil until the preamble is complete.
  package private(set) var sender: Endpoint?
  /// Whether a check has arrived and still needs a confirmation.
  package var hasPendingCheck = false
  private var partial: [UInt8] = []

  package init() {}
}

/// An error for bytes that violate the tunnel wire format.
package struct MalformedTunnel: Error {}

extension TunnelReader {
  /// The number of buffered bytes of a partial preamble or packet.
  package var partialByteCount: Int { partial.count }

  /// Parses `bytes` from `offset` on, and appends packets until the inbox is full.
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
      if partial.isEmpty, let size = try packetSize(bytes.extracting(offset...)),
        bytes.count - offset >= TunnelFormat.lengthSize + size
      {
        let start = offset + TunnelFormat.lengthSize
        hasPendingCheck =
          Self.handlePacket(bytes.extracting(start..<(start + size)), from: sender, inbox)
          || hasPendingCheck
        offset = start + size
        continue
      }
      guard partial.fill(to: TunnelFormat.lengthSize, bytes, &offset),
        let size = try packetSize(partial.span),
        partial.fill(to: TunnelFormat.lengthSize + size, bytes, &offset)
      else { return }
      let isCheck = Self.handlePacket(
        partial.span.extracting(TunnelFormat.lengthSize...),
        from: sender,
        inbox
      )
      hasPendingCheck = hasPendingCheck || isCheck
      partial = []
    }
  }

  /// Returns true for a keep-alive check; appends any other packet to the inbox and returns false.
  private static func handlePacket(
    _ packet: Span<UInt8>,
    from sender: Endpoint,
    _ inbox: DatagramInbox
  )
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
    let headerSize = 3
    guard partial.fill(to: headerSize, bytes, &offset) else {
      try validateHeader()
      return
    }
    try validateHeader()
    let size = headerSize + (partial[2] == 4 ? 4 : 16) + 2
    guard partial.fill(to: size, bytes, &offset) else { return }
    var reader = WireReader(2..<size)
    do throws(MalformedDatagram) {
      let endpoint = try Section.readEndpoint(partial.span, &reader)
      guard endpoint.port != 0, !endpoint.isUnspecified else { throw .malformed }
      sender = endpoint
    } catch {
      throw MalformedTunnel()
    }
    partial = []
  }

  private func validateHeader() throws(MalformedTunnel) {
    guard partial.first != nil else { return }
    let isValid =
      partial[0] == TunnelFormat.magic
      && (partial.count < 2 || partial[1] == TunnelFormat.version)
      && (partial.count < 3 || partial[2] == 4 || partial[2] == 6)
    guard isValid else { throw MalformedTunnel() }
  }
}
