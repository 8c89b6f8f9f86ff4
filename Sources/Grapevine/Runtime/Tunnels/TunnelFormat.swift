package import GrapevineCore

/// The wire format of tunnels; see docs/internals/wire-format.md.
package enum TunnelFormat {
  /// The first byte of a tunnel; no plain or sealed stream begins with it.
  package static let magic: UInt8 = 0x54
  package static let version: UInt8 = 1
  /// The receiver's reply to a valid preamble.
  package static let acceptance: [UInt8] = [0x74, version]
  /// A one-byte keep-alive packet with which the sender checks that the tunnel still works.
  package static let check: UInt8 = 0x3F
  /// The receiver's reply to one or more checks; the earliest releases don't send it.
  package static let confirmation: UInt8 = 0x21
  /// The size in bytes of each packet's length prefix.
  package static let lengthSize = 2
  /// The maximum packet size, equal to the largest UDP payload over IPv4.
  package static let packetLimit = 65_507

  /// Returns a tunnel's first bytes: the magic, the version and the sender's advertised address.
  package static func preamble(of sender: Endpoint) -> [UInt8] {
    var bytes = [magic, version]
    Section.write(sender, to: &bytes)
    return bytes
  }

  /// Returns the packet with its length prefix.
  package static func frame(_ packet: Span<UInt8>) -> [UInt8] {
    precondition(1...packetLimit ~= packet.count, "a packet of \(packet.count) bytes")
    var bytes: [UInt8] = []
    bytes.reserveCapacity(lengthSize + packet.count)
    bytes.appendFixed(UInt64(packet.count), size: lengthSize)
    bytes.append(packet)
    return bytes
  }
}
