extension ClusterMessage {
  /// Counters of a node's messages, from zero when it starts, and what it holds for them.
  public struct Metrics: Sendable, Hashable, Codable {
    /// Broadcasts of this node.
    public var broadcastsOut = 0
    /// Broadcasts received, this node's own included.
    public var broadcastsIn = 0
    /// Broadcasts that were no longer kept when this node asked for them.
    public var broadcastsMissed = 0
    /// Messages sent or asked, counted once for each recipient.
    public var callsOut = 0
    /// Messages that were sent to this node, or asked of it.
    public var callsIn = 0
    /// Recipients that didn't take or answer a message of this node.
    public var callsFailed = 0
    /// Messages received on a topic that nobody here listens to.
    public var unheard = 0
    /// Messages for which a receiver's queue had no room.
    public var overflows = 0
    /// Attempts to send that found no room; a call that waits makes several.
    public var refusals = 0
    /// Packets sent for messages, including acknowledgements and those forwarded.
    public var packetsOut = 0
    /// Bytes of messages sent again because a member lacked them.
    public var bytesResent = 0
    /// The bytes that count against ``GossipConfiguration/Messages/sendByteLimit``.
    public var sendBufferSize = 0
    /// The bytes that count against ``GossipConfiguration/Messages/receiveByteLimit``.
    public var receiveBufferSize = 0
    /// The channels that the node keeps, its own and others'.
    public var channelCount = 0

    /// Creates counters of zero.
    public init() {}
  }
}
