package import GrapevineCore

/// Checks that packet sizes, packet counts and stream queues stay within their limits.
package final class LimitCheck: Check {
  package static var name: String { "limits" }
  package static var guarantee: String {
    "datagrams, stream queues and the number of packets after an input stay within their "
      + "configured limits, and heartbeats within 32 bytes"
  }

  package static let heartbeatSizeLimit = 32

  /// The number of packets sent since the last input.
  ///
  /// All nodes share this count, because the simulation drains one node's outputs at a time.
  private var packetCount = 0

  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    packetCount += 1
    let limit = simulation.nodes[node].configuration.maximumPacketSize
    if packet.count > limit {
      fail(node, "sent a datagram of \(packet.count) bytes: \(limit) are allowed")
    }
    if packet.count > Self.heartbeatSizeLimit, packet.kind == .heartbeat {
      fail(node, "sent a heartbeat of \(packet.count) bytes")
    }
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    defer { packetCount = 0 }
    let limit = simulation.nodes[node].configuration.packetQueueLimit
    if packetCount > limit {
      fail(node, "sent \(packetCount) packets after \(input): \(limit) are allowed")
    }
  }

  package func didQueue(_ size: Int, by node: Int) {
    let limit = simulation.nodes[node].configuration.streamQueueLimit
    if size > limit { fail(node, "queued \(size) bytes on a stream: \(limit) are allowed") }
  }
}

extension [UInt8] {
  /// The kind in the packet's header, or nil if the header is truncated or the kind is unknown.
  package var kind: PacketKind? { count >= PacketHeader.size ? PacketKind(rawValue: self[3]) : nil }

  /// Whether the packet belongs to a message channel.
  package var isChannelPacket: Bool {
    let start = PacketHeader.size + PushHeader.size
    return kind == .push && count > start
      && ChannelSection.isPresent(span, WireReader(start..<count))
  }
}
