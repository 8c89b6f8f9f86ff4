/// Tracks whether digests get through to one peer, and paces the streams to it.
package struct Exchange: Sendable {
  package let peer: MemberKey
  /// A member of which the peer has an old version, and when this node first saw that.
  var lack: (key: MemberKey, version: Version, since: Instant)?
  /// The number of consecutive digests that the peer didn't answer.
  package var unansweredCount = 0
  /// The number of consecutive digests showing that the peer doesn't know this node.
  var introductionCount = 0

  /// The requests in a row for members or statuses that have brought nothing, and one such member.
  var vainRequests: (count: Int, since: Instant, entry: DigestEntry)?
  /// When the first of the unanswered digests left.
  private var unansweredAt: Instant = .zero

  /// Returns whether packets can't even compare the two nodes, so that a stream has to.
  ///
  /// No ``Gap`` exists then, because the node can't learn which versions it lacks.
  /// A link that is filling up also delays answers, but flow control notices that within a second.
  func isStuck(_ node: borrowing LocalNode) -> Bool {
    if let (count, since, _) = vainRequests, count >= Self.stuckThreshold,
      node.clock.since(since) >= 2 * node.interval
    {
      return true
    }
    return unansweredCount > Self.stuckThreshold
      && node.clock.since(unansweredAt) >= 2 * node.interval
  }

  mutating func awaitAnswer(at now: Instant) {
    if unansweredCount == 0 { unansweredAt = now }
    unansweredCount += 1
  }

  package static let stuckThreshold = 3
  /// Whether the peer refuses this node as a member, for example because of a name conflict.
  var isRefused: Bool { introductionCount >= Self.introductionLimit }
  private static let introductionLimit = 8
  /// The earliest time at which another sync stream to the peer may be opened.
  package var streamAllowedAt = Instant.zero
  /// The current back-off between streams that deliver nothing new.
  package var streamBackoff = TimeAmount.zero
  /// Whether the next stream goes to the source address of the peer's packet.
  package var usesSourceAddress = false

  init(peer: MemberKey) { self.peer = peer }

  static var firstStreamBackoff: TimeAmount { Download.stallTimeout.quarter }
  /// The maximum back-off between streams that deliver nothing new.
  static let streamBackoffLimit = TimeAmount.seconds(30)

  /// The delay that is added before the next stream for each byte that this node refused.
  private static let delayPerByte = TimeAmount.microseconds(300)

  /// Delays the next stream after this node hit a limit and refused a message of `size` bytes.
  ///
  /// An immediate retry would only deliver the same data again.
  mutating func recordOverLimit(_ size: Int, now: Instant) {
    let delay = min(size * Self.delayPerByte, Self.streamBackoffLimit)
    let next = max(streamAllowedAt, now).advanced(by: delay)
    streamAllowedAt = max(streamAllowedAt, min(next, now.advanced(by: Self.streamBackoffLimit)))
  }

  /// Allows the next stream at once, unless this node has refused state.
  mutating func endBackoff() {
    streamAllowedAt = streamAllowedAt - exchange(&streamBackoff, with: .zero)
  }

  /// Allows one more stream at once after the first in vain, which another may have overtaken.
  mutating func excuseFirstStream() -> Bool {
    guard streamBackoff == Self.firstStreamBackoff else { return false }
    streamAllowedAt = streamAllowedAt - streamBackoff
    return true
  }

  /// Resets the exchange, because both nodes have the same state.
  package mutating func reset() {
    (lack, vainRequests) = (nil, nil)
    unansweredCount = 0
    introductionCount = 0
    streamBackoff = .zero
    usesSourceAddress = false
  }
}

/// An LRU cache of the exchanges with recent peers.
package struct ExchangeTable: Sendable {
  /// The exchanges, ordered from least to most recently used.
  private var exchanges: [Exchange] = []
  package static let limit = 64

  package init() {}

  package var count: Int { exchanges.count }

  /// Updates or creates a peer's exchange.
  ///
  /// If the table is full, the least recently used exchange is evicted.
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

  /// Returns a peer's exchange, if there is one, without marking it as used.
  package func find(_ peer: MemberKey) -> Exchange? {
    exchanges.last { $0.peer == peer }
  }
}
