import GrapevineCore

package final class LimitCheck: Check {
  package override class var name: String { "limits" }
  package override class var reason: String {
    "datagrams, stream queues and the number of packets after an input stay within their "
      + "configured limits, and heartbeats within 32 bytes"
  }
  package override class var isForMeasuring: Bool { true }

  package static let heartbeatSizeLimit = 32

  /// What went out since the last input, of all nodes: engines are pulled dry one by one.
  private var packetCount = 0

  override func sent(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    packetCount += 1
    let limit = simulation.nodes[node].configuration.maximumPacketSize
    if packet.count > limit {
      fail(node, "sent a datagram of \(packet.count) bytes: \(limit) are allowed")
    }
    if packet.count > Self.heartbeatSizeLimit, packet.kind == .heartbeat {
      fail(node, "sent a heartbeat of \(packet.count) bytes")
    }
  }

  override func took(_ input: Input, _ engine: Engine, at node: Int) {
    defer { packetCount = 0 }
    let limit = simulation.nodes[node].configuration.packetQueueLimit
    if packetCount > limit {
      fail(node, "sent \(packetCount) packets after \(input): \(limit) are allowed")
    }
  }

  override func queued(_ size: Int, by node: Int) {
    let limit = simulation.nodes[node].configuration.streamQueueLimit
    if size > limit { fail(node, "queued \(size) bytes on a stream: \(limit) are allowed") }
  }
}

extension [UInt8] {
  /// What a packet says that it is; nil for a number that no kind has.
  var kind: PacketKind? { count >= PacketHeader.size ? PacketKind(rawValue: self[3]) : nil }

  /// Says whether a packet belongs to messages.
  var isOfChannel: Bool {
    let start = PacketHeader.size + PushHead.size
    return kind == .push && count > start && ChannelSection.isNext(span, WireReader(start..<count))
  }
}
