/// Resolves name conflicts: decides whether this node keeps its name, and whether a new member may
/// take over another's.
struct Names: Sendable {
  /// The evidence that another node has accepted this one as a member.
  enum Acceptance: Comparable {
    case none
    /// Weak evidence, because packets don't distinguish processes with the same identity.
    case byPacket
    /// Strong evidence, because a peer checks that the name is free before it accepts a sync
    /// stream.
    case byStream
  }

  /// The running check of whether another process with this node's name is alive.
  private(set) var check: NameCheck?
  /// The leaving process for whose name this node waits.
  var predecessor: MemberKey?
  /// When a join was last extended because the predecessor still had the name.
  var waitedAt: Instant?
  private var acceptance = Acceptance.none
  /// How often this node has raised its generation.
  ///
  /// The count is limited, so that two nodes can't outbid each other forever.
  private var raiseCount = 0
  /// The takeover checks, one for each live member whose name a new member wants.
  var takeovers: [Takeover] = []
  var addressChecks = AddressChecks()

  private static let raiseLimit = 8

  var canRaiseGeneration: Bool { raiseCount < Self.raiseLimit }

  mutating func recordGenerationRaised() { raiseCount += 1 }

  var isAccepted: Bool { acceptance != .none }

  mutating func markAccepted(_ evidence: Acceptance) { acceptance = max(acceptance, evidence) }

  /// Revokes a `.byPacket` acceptance because another process has written state under this
  /// identity.
  ///
  /// The peers may have accepted a different process.
  mutating func handleForeignState() {
    if acceptance == .byPacket { acceptance = .none }
  }

  @inline(__always)
  var nextDue: Instant {
    takeovers.reduce(check?.retryAt ?? .never) { min($0, $1.dueAt) }
  }

  /// Returns whether this node has been a member long enough that any previous holder of its name
  /// would have been found.
  func isEstablished(_ node: LocalNode) -> Bool {
    isAccepted && node.clock.since(node.startedAt) >= node.nameCheckTimeout
  }
}

// MARK: This node's own name

extension Names {
  /// The outcome of a name check for this node.
  enum Decision: Sendable {
    /// Continue as a new instance with a higher generation.
    case raise(above: UInt64)
    /// Give up the name to the other process.
    case yield(to: MemberID, at: Endpoint)
  }

  /// Starts checking, over a stream, whether another process with this node's name is alive.
  mutating func begin(
    _ check: NameCheck,
    after delay: TimeAmount,
    _ node: inout LocalNode
  ) -> Decision? {
    guard node.phase == .active, self.check == nil else { return nil }
    self.check = check
    // If this node now has the competitor's address, the competitor is gone.
    guard check.competitorEndpoint != node.endpoint else {
      return finishCheck(isAlive: false, &node)
    }
    self.check?.retryAt = node.clock.advanced(by: delay)
    if delay == .zero { pingCompetitor(&node) }
    return nil
  }

  /// Pings the competitor if an attempt is due.
  mutating func advanceCheck(_ node: inout LocalNode) {
    if let check, node.clock >= check.retryAt { pingCompetitor(&node) }
  }

  private mutating func pingCompetitor(_ node: inout LocalNode) {
    guard let check else { return }
    node.open(
      .ping,
      to: check.competitorEndpoint,
      peer: MemberKey(check.competitor),
      for: .nameCheck
    )
    self.check?.retryAt = .never
  }

  /// Schedules a retry after the competitor or this node had no capacity for a stream.
  ///
  /// If there is still no capacity at the check's deadline, the competitor counts as alive.
  mutating func retryCheck(_ node: inout LocalNode) -> Decision? {
    guard let check else { return nil }
    let retryAt = node.clock.advanced(by: node.randomRetryDelay)
    guard retryAt < check.deadline else { return finishCheck(isAlive: true, &node) }
    self.check?.retryAt = retryAt
    return nil
  }

  /// Ends the check because the competitor announced that it is shutting down.
  mutating func cancelCheck() { check = nil }

  /// Updates the competitor's identity, because it may have raised its generation since the check
  /// began.
  mutating func updateCompetitor(_ competitor: MemberID) { check?.competitor = competitor }

  mutating func finishCheck(isAlive: Bool, _ node: inout LocalNode) -> Decision? {
    guard let finished = check else { return nil }
    check = nil
    guard node.phase == .active else { return nil }
    guard isAlive || finished.hasAnswered else {
      return finished.isKnownToPeers ? .raise(above: finished.competitor.generation) : nil
    }
    let own = node.id
    // If two processes have the same identity and this one has peers, the lower address wins.
    guard node.members.count > 1, finished.competitor == own,
      node.endpoint < finished.competitorEndpoint
    else {
      return .yield(to: finished.competitor, at: finished.competitorEndpoint)
    }
    node.emit(
      .member(
        .nameConflict(own: own, rival: finished.competitor, address: finished.competitorEndpoint)
      )
    )
    // A higher generation lets all members tell the two apart, and makes the competitor yield.
    return .raise(above: own.generation)
  }
}

/// A check of whether another process with this node's name is alive.
struct NameCheck: Sendable {
  /// The other process that has the name, or had it when the check began.
  var competitor: MemberID
  let competitorEndpoint: Endpoint
  /// Whether peers know the competitor as a member.
  ///
  /// If they do, this node needs a higher generation to replace a competitor that is gone.
  let isKnownToPeers: Bool
  /// Whether the competitor has already answered a peer's check.
  ///
  /// If it has, the competitor keeps the name even if this check fails.
  let hasAnswered: Bool
  /// The time until which a busy competitor is retried.
  let deadline: Instant
  var retryAt: Instant = .never
}
