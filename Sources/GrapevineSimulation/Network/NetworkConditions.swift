import GrapevineCore

/// The simulated network's latency, loss and limits, which a ``LinkRule`` can override per link.
package struct NetworkConditions: Sendable, Hashable {
  /// The one-way latency of a packet.
  package var latency = Latency.fixed(.milliseconds(1))
  /// The fraction of packets that are lost; on streams, a loss causes a retransmission delay.
  package var loss = Ratio.never
  /// The fraction of datagrams that are delivered twice.
  package var duplication = Ratio.never
  /// The fraction of datagrams that are delayed, so that later ones overtake them.
  package var reordering = Ratio.never
  /// The maximum extra delay of a reordered datagram.
  package var reorderingDelay = Duration.milliseconds(20)
  /// The maximum datagram payload in bytes; larger datagrams are silently dropped.
  package var datagramSizeLimit = 65_507
  /// The bandwidth of each link between two nodes in bytes per second, or nil for no limit.
  package var linkBandwidth: UInt64?
  /// The bandwidth of each node in bytes per second and direction, or nil for no limit.
  package var nodeBandwidth: UInt64?
  /// How many bytes can queue for a slow link before further datagrams are dropped.
  package var lineQueueLimit: UInt64 = 262_144
  /// How many bytes are buffered for a paused process before further datagrams are dropped.
  package var receiveBufferSize = 212_992
  /// The maximum number of unacknowledged bytes in each direction of a stream.
  package var streamWindow = 131_072
  /// How long a stream may stall before it is closed.
  package var streamTimeout = Duration.seconds(5)
  /// The initial retransmission timeout for lost stream data.
  package var retransmissionDelay = Duration.milliseconds(200)

  package init() {}
}

/// Overrides of the ``NetworkConditions`` for one direction of a link; nil keeps the default.
package struct LinkRule: Sendable, Hashable {
  package var latency: Latency?
  package var loss: Ratio?
  /// The maximum datagram payload in bytes; larger datagrams are silently dropped.
  package var datagramSizeLimit: Int?
  package var bandwidth: UInt64?
  /// Whether a REJECT rule refuses new connections.
  package var rejectsStreams: Bool
  /// Whether a DROP rule leaves new connections unanswered.
  package var dropsStreams: Bool
  /// Whether a stream hangs at its first full segment, as on a path with a wrong MTU.
  package var dropsFullSegments: Bool

  package init(
    latency: Latency? = nil,
    loss: Ratio? = nil,
    datagramSizeLimit: Int? = nil,
    bandwidth: UInt64? = nil,
    rejectsStreams: Bool = false,
    dropsStreams: Bool = false,
    dropsFullSegments: Bool = false
  ) {
    self.latency = latency
    self.loss = loss
    self.datagramSizeLimit = datagramSizeLimit
    self.bandwidth = bandwidth
    self.rejectsStreams = rejectsStreams
    self.dropsStreams = dropsStreams
    self.dropsFullSegments = dropsFullSegments
  }
}

/// Counts of the datagrams that the network dropped (by reason), duplicated or reordered.
package struct NetworkCounters: Sendable, Hashable {
  package var lost = 0
  package var duplicated = 0
  package var reordered = 0
  /// Sent across a partition.
  package var partitioned = 0
  /// Larger than the path allows.
  package var tooLarge = 0
  /// Sent on a link whose queue was full.
  package var queueFull = 0
  /// Sent to a paused process whose receive buffer was full.
  package var bufferFull = 0
  /// Sent to an address where no process runs.
  package var noReceiver = 0
}

/// The traffic that one node has sent and received, across all of its restarts.
package struct Traffic: Sendable, Hashable {
  package var packetsOut = 0
  package var packetsIn = 0
  /// Bytes of UDP payload sent.
  package var packetBytesOut = 0
  /// The highest number of packets sent in a second, since the start or the last reset.
  package var packetsPerSecondPeak = 0
  /// Bytes of UDP payload received.
  package var packetBytesIn = 0
  package var streamsOut = 0
  package var streamsIn = 0
  package var streamBytesOut = 0
  package var streamBytesIn = 0
  /// The largest number of bytes ever queued on one stream.
  package var streamQueuePeak = 0
  /// The bytes sent to other ``Regions``; packets count with their headers.
  package var crossingBytes: Int = 0
  /// The part of these bytes that is in pushes, deltas and streams.
  package var crossingChangeBytes: Int = 0

  /// The bytes of a datagram's IPv4 and UDP headers.
  package static let headerSize = 28
}
