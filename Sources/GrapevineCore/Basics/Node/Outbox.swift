/// Buffers an engine's outgoing packets and events until the driver pulls them, and keeps its
/// counters.
package struct Outbox: Sendable {
  /// The hash of the cluster's label, which goes into every packet header.
  let label: UInt32
  var packets: PacketQueue
  var events = Queue<EngineEvent>()
  /// Whether to emit events for changes to individual keys.
  var reportsEntries = true
  /// Whether to emit ``Detail`` events.
  var reportsDetails = false
  package internal(set) var metrics = GossipMetrics()
  package internal(set) var detections = DetectionCounts()
  var arrivals: Arrivals = Arrivals()
  /// Whether the queued packets include segments that the kernel may join for their way.
  var allowsTrains: Bool = false
  private var lastTicket: UInt64 = 0

  init(_ configuration: GossipConfiguration) {
    label = PacketHeader.hash(label: configuration.label)
    packets = PacketQueue(limit: configuration.packetQueueLimit)
  }

  /// Returns a new ticket number for a request whose outcome is delivered as an event.
  mutating func nextTicket() -> UInt64 {
    lastTicket += 1
    return lastTicket
  }
}
