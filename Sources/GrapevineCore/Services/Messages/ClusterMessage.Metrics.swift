extension ClusterMessage {
  /// A node's message counters since it started, and the current size of its message buffers.
  public struct Metrics: Sendable, Hashable {
    /// Broadcasts sent by this node.
    public var broadcastsOut = 0
    /// Broadcasts received, this node's own included.
    public var broadcastsIn = 0
    /// Broadcasts that this node missed because they were discarded before it requested them.
    public var broadcastsMissed = 0
    /// Outgoing `send` and `ask` calls, counted once per recipient.
    public var callsOut = 0
    /// Incoming `send` and `ask` calls.
    public var callsIn = 0
    /// Recipients that didn't accept or answer a call from this node.
    public var callsFailed = 0
    /// Messages received on a topic that has no listener on this node.
    public var unheard = 0
    /// Messages that didn't fit in a receiver's queue.
    public var overflows = 0
    /// Send attempts that hit a limit; a call that waits for capacity can count several times.
    public var refusals = 0
    /// Packets sent for messages, including acknowledgements and forwarded packets.
    public var packetsOut = 0
    /// Bytes of messages sent again because a member lacked them.
    public var bytesResent = 0
    /// The bytes that count against ``GossipConfiguration/Messages/sendByteLimit``.
    public var sendBufferSize = 0
    /// The bytes that count against ``GossipConfiguration/Messages/receiveByteLimit``.
    public var receiveBufferSize = 0
    /// The number of outgoing and incoming channels.
    public var channelCount = 0

    /// Creates metrics with all counters at zero.
    public init() {}
  }
}
