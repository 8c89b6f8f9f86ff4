/// When a node that lacks many members fetches them by stream, as after many have started at once.
///
/// Packets would find those members a few dozen at a time, and every peer would send the same ones.
/// They are held back only while streams bring members: where one fails, packets go on as usual.
struct CatchUp: Sendable {
  /// Another node, as its heartbeat shows it.
  struct Peer: Sendable {
    let key: MemberKey
    let source: Endpoint
    let memberCount: Int
  }

  /// How to go on after a heartbeat that differs.
  enum Step {
    /// Packets are to find the difference.
    case compare
    /// The peer lacks many members, and is to be told that.
    case tell
    /// This node lacks many, and has fetched some a moment ago, or is fetching them.
    case wait
    case fetch(from: Peer)
  }

  /// When the node last tried to fetch members, and how many it had then.
  private var attempt: (at: Instant, memberCount: Int)?
  /// Of the peers that were heard since, the one with the most members.
  private var best: Peer?

  /// Nanoseconds between two streams for each member that the node has: a stream lists them all.
  private static let pausePerMember: UInt64 = 150_000

  mutating func step(after peer: Peer, _ node: inout LocalNode) -> Step {
    let count = node.members.count
    // Streams can't be judged by the growth of a cluster that has shrunk.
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

  /// Says that the node has lacked many members lately.
  func isUnderWay(_ node: LocalNode) -> Bool {
    attempt.map { node.clock.since($0.at) < Self.pause(node) + node.interval } ?? false
  }

  private static func pause(_ node: LocalNode) -> UInt64 {
    UInt64(node.members.count) * pausePerMember
  }
}

extension GossipConfiguration {
  /// The most new members that packets are to bring; more are fetched by stream.
  @inline(__always)
  package var crowdSize: Int { 64 }
}
