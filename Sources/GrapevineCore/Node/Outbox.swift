/// What an engine has to say, until its driver pulls it: packets and events, and its counters.
package struct Outbox: Sendable {
  /// The hash of the cluster's label, with which each packet begins.
  let label: UInt32
  var packets: PacketQueue
  var events = Queue<EngineEvent>()
  /// Says whether changes of single keys are worth telling.
  var reportsEntries = true
  /// Says whether anyone wants to hear of a ``Detail``.
  var reportsDetails = false
  package internal(set) var metrics = GossipMetrics()
  package internal(set) var detections = DetectionCounts()
  private var lastTicket: UInt64 = 0

  init(_ configuration: GossipConfiguration) {
    label = PacketHeader.hash(label: configuration.label)
    packets = PacketQueue(limit: configuration.packetQueueLimit)
  }

  /// The number of the next request whose outcome comes as an event.
  mutating func takeTicket() -> UInt64 {
    lastTicket += 1
    return lastTicket
  }
}
