/// The state of an outbound sync stream, which downloads only in its turn.
///
/// A peer sends nothing before it has this node's digest. So a stream waits for its turn by holding
/// the digest back, and no stream repeats what another is bringing.
struct Download: Sendable {
  /// Whether this node sends no entries, because the peer fetches what it lacks by itself.
  let isOneWay: Bool
  /// When the stream got its turn; nil while it waits.
  var startedAt: Instant?
  /// The size of the messages that have brought nothing new, in bytes.
  var staleSize: Int = 0
  /// The bytes that have arrived since the last keep-alive.
  var unreportedSize: Int = 0
  private(set) var keepAliveAt: Instant

  /// The least time without progress after which a download no longer keeps others waiting.
  static var stallTimeout: TimeAmount { .seconds(1) }
  /// The value of `staleSize` from which only updates count as progress.
  static var staleSizeLimit: Int { 131_072 }

  init(isOneWay: Bool, _ node: borrowing LocalNode) {
    self.isOneWay = isOneWay
    keepAliveAt = node.clock + node.configuration.streamTimeout / 4
  }

  var isWaiting: Bool { startedAt == nil }

  /// Sends an empty message if one is due, so that the peer doesn't close the stream.
  mutating func keepAlive(_ stream: StreamID, _ node: inout LocalNode) {
    guard node.clock >= keepAliveAt else { return }
    (keepAliveAt, unreportedSize) = (node.clock + node.configuration.streamTimeout / 4, 0)
    node.streams.enqueue(.delta, on: stream)
    node.flush(stream)
  }
}
