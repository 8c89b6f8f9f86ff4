/// Decides when a node that lacks many members fetches them by stream, such as after a mass start.
///
/// Packets would deliver those members a few dozen at a time, and every peer would send the same
/// ones. Packet exchanges are suspended only while streams deliver members; if a stream fails, they
/// resume.
struct CatchUp: Sendable {
  /// A peer, as described by its heartbeat.
  struct Peer: Sendable {
    let key: MemberKey
    let source: Endpoint
    let memberCount: Int
  }

  /// The action to take after a heartbeat with a different fingerprint.
  enum Step {
    /// Find the difference by exchanging digests in packets.
    case compare
    /// Notify the peer that it lacks many members.
    case tell
    /// Do nothing: this node lacks many members, but is fetching them or has just fetched some.
    case wait
    case fetch(from: Peer)
  }

  /// When the node last tried to fetch members, and how many it had then.
  private var attempt: (at: Instant, memberCount: Int)?
  /// The peer with the most members among those that sent a heartbeat since the last attempt.
  private var best: Peer?

  /// The delay between two streams, in nanoseconds per known member, because a stream lists them
  /// all.
  private static let pausePerMember: UInt64 = 150_000

  mutating func step(after peer: Peer, _ node: inout LocalNode) -> Step {
    let count = node.members.count
    // If the table has shrunk, its growth no longer shows whether the last stream helped.
    if let attempt, count < attempt.memberCount { (self.attempt, best) = (nil, nil) }
    let lacking = min(peer.memberCount, node.configuration.memberLimit) - count
    let isEager = lacking != 0 && node.quirks.act(at: .eagerCatchUp)
    let limit = isEager ? 0 : node.configuration.crowdSize
    guard abs(lacking) > limit else { return .compare }
    guard lacking > 0 else { return .tell }
    let best = best.flatMap { $0.memberCount > peer.memberCount ? $0 : nil } ?? peer
    self.best = best
    if let attempt {
      let elapsed = node.clock.since(attempt.at)
      guard count > attempt.memberCount + limit else {
        return elapsed < node.interval / 2 ? .wait : .compare
      }
      guard elapsed >= Self.pause(node) else { return .wait }
    }
    (attempt, self.best) = ((node.clock, count), nil)
    return .fetch(from: best)
  }

  /// Returns whether the node recently tried to fetch many missing members.
  func isUnderWay(_ node: LocalNode) -> Bool {
    attempt.map { node.clock.since($0.at) < Self.pause(node) + node.interval } ?? false
  }

  private static func pause(_ node: LocalNode) -> UInt64 {
    UInt64(node.members.count) * pausePerMember
  }
}

extension GossipConfiguration {
  /// The maximum number of new members to transfer in packets; more are fetched by stream.
  @inline(__always)
  package var crowdSize: Int { 64 }
}
