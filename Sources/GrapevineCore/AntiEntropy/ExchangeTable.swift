/// What is going on with one peer between packets.
package struct Exchange: Sendable {
  package let peer: MemberKey
  /// Members of which the peer has more than it has sent so far, and what this node holds of them
  /// is behind.
  package var behind: [MemberKey] = []
  /// Says that something of the burst under way was new.
  package var hasProgress = false
  /// How often in a row the peer was asked for something and brought nothing new.
  package var fruitless = 0
  /// How many digests in a row were sent to the peer without an answer.
  package var unanswered = 0
  /// How often in a row the peer did not know this node.
  var introductions = 0

  /// Says that packets do not get through as they should.
  package var isStuck: Bool { fruitless >= Self.stuckCount || unanswered > Self.stuckCount }
  package static let stuckCount = 3
  /// Says that the peer won't have this node for a member, as when another has its name.
  var isRefused: Bool { introductions >= Self.introductionLimit }
  private static let introductionLimit = 8
  /// No stream is opened to the peer for want of progress before this.
  package var streamAllowedAt = Instant.zero
  /// The next pause after a stream that brought nothing either, in nanoseconds.
  package var streamPause: UInt64 = 0
  /// Whether the next stream goes to where the peer's packet came from.
  package var isSourceNext = false

  package static let behindLimit = 64

  /// The longest pause between streams that bring nothing new, in nanoseconds.
  static let streamPauseLimit: UInt64 = 30_000_000_000

  /// How long the next stream waits for each byte that a limit had no room for.
  private static let pausePerByte: UInt64 = 300_000

  /// The peer has sent by stream what a limit has no room for, in a message of `size` bytes: the
  /// next one would bring it again.
  mutating func noteRefused(_ size: Int, now: Instant) {
    let pause = min(UInt64(size), Self.streamPauseLimit / Self.pausePerByte) * Self.pausePerByte
    let next = max(streamAllowedAt, now).advanced(by: pause)
    streamAllowedAt = max(streamAllowedAt, min(next, now.advanced(by: Self.streamPauseLimit)))
  }

  /// The two hold the same.
  package mutating func noteAgreement() {
    behind = []
    hasProgress = false
    fruitless = 0
    unanswered = 0
    introductions = 0
    streamPause = 0
    isSourceNext = false
  }
}

/// The exchanges with the peers heard of last.
package struct ExchangeTable: Sendable {
  /// The most recently used last.
  private var exchanges: [Exchange] = []
  package static let limit = 64

  package init() {}

  package var count: Int { exchanges.count }

  /// Changes what is known of a peer; the least recently used one makes room.
  package mutating func update<Result>(
    _ peer: MemberKey,
    _ body: (inout Exchange) -> Result
  ) -> Result {
    var exchange: Exchange
    if let index = exchanges.lastIndex(where: { $0.peer == peer }) {
      exchange = exchanges.remove(at: index)
    } else {
      if exchanges.count >= Self.limit { exchanges.removeFirst() }
      exchange = Exchange(peer: peer)
    }
    let result = body(&exchange)
    exchanges.append(exchange)
    return result
  }

  /// The peer's exchange as it is, if there is one.
  package func find(_ peer: MemberKey) -> Exchange? {
    exchanges.last { $0.peer == peer }
  }
}
