extension GossipConfiguration {
  /// The limits on message queues, calls and send rate.
  ///
  /// A *channel* carries one sender's messages on one topic, either to all members or to a single
  /// member.
  public struct Messages: Sendable, Hashable {
    /// How long a sender keeps a message for members that it can't reach, 1 s to 5 min.
    public var retention: Duration = .seconds(30)

    /// The maximum number of messages that a sender keeps per channel, 1 to 16,777,216.
    public var queueLimit = 65_536

    /// The maximum number of bytes that a sender keeps per channel, 1 KiB to 1 TiB.
    ///
    /// Each message counts as its size plus 80 bytes. An empty channel accepts a message of any
    /// size.
    public var queueByteLimit = 16_777_216

    /// The maximum number of bytes that a sender keeps across all channels, 2 MiB to 1 TiB.
    ///
    /// Each channel can always keep 4 KiB, so that busy topics don't starve quiet ones.
    ///
    /// Responses without a payload get an extra 1 MiB, and are exempt from the per-channel limits.
    public var sendByteLimit = 67_108_864

    /// The maximum number of bytes that a node buffers for incoming channels, 2 MiB to 1 TiB.
    ///
    /// The buffers contain incomplete messages, and recent broadcasts in case their sender crashes.
    ///
    /// Once the limit is reached, senders of large messages have to wait. The buffers can exceed
    /// the limit by one message.
    public var receiveByteLimit = 67_108_864

    /// The maximum number of channels in each direction, 1 to 16,777,216.
    public var channelLimit = 65_536

    /// The number of topics whose broadcast channels stay open while idle, 1 to 65,536.
    ///
    /// Only an open channel tells a member that returns how many broadcasts it has missed.
    public var topicLimit = 256

    /// The maximum number of outstanding `send` and `ask` calls, 1 to 65,536.
    ///
    /// Calls that share a topic and a set of recipients can use at most half of the capacity that
    /// other calls leave free.
    ///
    /// Calls made by an `answer` handler are exempt from the limit, and so are questions about
    /// keys.
    public var callLimit = 1_024

    /// The maximum number of requests that one handler answers concurrently, 1 to 65,536.
    ///
    /// With nil, the limit starts at 16, and grows while that doesn't slow the handler down.
    ///
    /// Further requests wait. A request doesn't count while its handler waits for a `send` or an
    /// `ask`, or after it has timed out.
    public var answerLimit: Int?

    /// The maximum number of unacknowledged bytes per channel, 32 KiB to 1 MiB.
    ///
    /// A channel sends this much per round trip, and up to four times as much on a stream or for a
    /// larger broadcast in one zone. Socket buffers should be at least this large.
    public var window = 65_536

    /// The maximum send rate for a node's own messages in bytes per second, 16 KiB to 1 TiB.
    ///
    /// Every copy of a message counts, and channels share the rate in turn. Congestion control
    /// finds the rate of each path automatically, so set this only to cap messages below that rate.
    public var rateLimit = 17_179_869_184

    /// Creates limits with the defaults.
    public init() {}
  }
}
