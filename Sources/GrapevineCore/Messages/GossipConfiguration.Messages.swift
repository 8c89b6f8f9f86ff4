extension GossipConfiguration {
  /// The limits of messages.
  ///
  /// A *channel* carries one sender's messages on one topic, to all members or to one.
  public struct Messages: Sendable, Hashable {
    /// How long a sender keeps a message for members that it can't reach, 1 s to 5 min.
    public var retention: Duration = .seconds(30)

    /// The most messages that a sender keeps in one channel, 1 to 16,777,216.
    public var queueLimit = 65_536

    /// The most bytes that a sender keeps in one channel, 1 KiB to 1 TiB.
    ///
    /// Each message counts 80 bytes more than it has. An empty channel takes a message of any size.
    public var queueByteLimit = 16_777_216

    /// The most bytes that a sender keeps in all its channels, 2 MiB to 1 TiB.
    ///
    /// Each channel can always keep 4 KiB, so that noisy topics don't shut out quiet ones.
    /// Responses without a payload have 1 MiB more, and pass the limits of a channel.
    public var sendByteLimit = 67_108_864

    /// The most bytes that a node keeps of other members' channels, 2 MiB to 1 TiB.
    ///
    /// They are incomplete messages, and recent broadcasts in case their sender crashes. Beyond the
    /// limit, which one message can exceed, senders of large messages have to wait.
    public var receiveByteLimit = 67_108_864

    /// The most channels of its own that a node keeps, and the most of others, 1 to 16,777,216.
    public var channelLimit = 65_536

    /// The most topics on which a node broadcasts within ``retention``, 1 to 65,536.
    public var topicLimit = 256

    /// The most calls of `send` and `ask` that wait for members at a time, 1 to 65,536.
    ///
    /// The calls on one topic to the same members take at most half of what the others leave. The
    /// limit doesn't hold back calls that a handler of `answer` makes.
    public var callLimit = 1_024

    /// The most requests that one handler answers at a time, 1 to 65,536; further ones wait.
    ///
    /// A request doesn't count while its handler waits for a `send` or an `ask`.
    public var answerLimit = 16

    /// The most bytes of one channel that are sent and not acknowledged, 32 KiB to 1 MiB.
    ///
    /// A channel moves at most so much in a round trip. Sockets' buffers should have room for it.
    public var window = 65_536

    /// The most bytes a second that a node sends for its own messages, 16 KiB to 1 TiB.
    ///
    /// Each copy counts, and channels take turns. A node finds the rate of each path by itself, so
    /// set this only to give messages less than that.
    public var rateLimit = 17_179_869_184

    /// Creates limits with the defaults.
    public init() {}
  }
}
