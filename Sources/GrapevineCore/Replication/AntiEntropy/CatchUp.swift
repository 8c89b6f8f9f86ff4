/// Decides when a node that lacks many members fetches them by stream, such as after a mass start.
///
/// Packets would deliver those members a few dozen at a time, and every peer would send the same
/// members. Packet exchanges are suspended while streams deliver members, and resume if a stream
/// fails.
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
    case notifyPeer
    /// Do nothing: this node lacks many members, but is fetching them or has just fetched some.
    case wait
    case fetch(from: Peer)
  }

  /// When the node last tried to fetch members, and how many it had then.
  private var lastAttempt: (at: Instant, memberCount: Int)?
  /// The peer with the most members among those that sent a heartbeat since the last attempt.
  private var best: Peer?

  /// How much each known member adds to the delay between two fetches.
  ///
  /// The delay grows with the cluster because every sync stream lists all members.
  private static let delayPerMember = TimeAmount.microseconds(150)

  mutating func nextStep(after peer: Peer, _ node: inout LocalNode) -> Step {
    let count = node.members.count
    // Forget the last attempt if the table has shrunk, because the member count no longer shows
    // whether that attempt helped.
    if let lastAttempt, count < lastAttempt.memberCount { (self.lastAttempt, best) = (nil, nil) }
    let missingCount = min(peer.memberCount, node.configuration.memberLimit) - count
    let isEager = missingCount != 0 && node.injectedFaults.fires(at: .eagerCatchUp)
    let limit = isEager ? 0 : node.configuration.catchUpThreshold
    guard abs(missingCount) > limit else { return .compare }
    guard missingCount > 0 else { return .notifyPeer }
    let best = best.flatMap { $0.memberCount > peer.memberCount ? $0 : nil } ?? peer
    self.best = best
    if let lastAttempt {
      let elapsed = node.clock.since(lastAttempt.at)
      guard count > lastAttempt.memberCount + limit else {
        return elapsed < node.interval.half ? .wait : .compare
      }
      guard elapsed >= Self.fetchDelay(memberCount: node.members.count) else { return .wait }
    }
    (lastAttempt, self.best) = ((node.clock, count), nil)
    return .fetch(from: best)
  }

  /// Returns whether the node recently tried to fetch many missing members.
  func isInProgress(_ node: LocalNode) -> Bool {
    lastAttempt.map {
      node.clock.since($0.at) < Self.fetchDelay(memberCount: node.members.count) + node.interval
    } ?? false
  }

  private static func fetchDelay(memberCount: Int) -> TimeAmount {
    memberCount * delayPerMember
  }
}

extension GossipConfiguration {
  /// The maximum number of new members to transfer in packets; more are fetched by stream.
  @inline(__always)
  package var catchUpThreshold: Int { 64 }
}
