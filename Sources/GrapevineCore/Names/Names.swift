/// Who has which name: whether another process has this node's, and whether a newcomer may have
/// that of a member.
struct Names: Sendable {
  /// How another node has taken this one for a member.
  enum Acceptance: Comparable {
    case none
    /// Packets tell no process from another with the same identity.
    case byPacket
    /// Who answers a stream has made sure that no other has the name.
    case byStream
  }

  /// A check whether another process with this node's name lives.
  private(set) var check: NameCheck?
  private var acceptance = Acceptance.none
  /// How often the own generation has been raised; bounded, so that two nodes never drive each
  /// other on.
  private var raiseCount = 0
  /// Names of live members that newcomers want.
  var takeovers: [Takeover] = []
  var doubts = AddressDoubts()

  private static let raiseLimit = 8

  var mayRaise: Bool { raiseCount < Self.raiseLimit }

  mutating func noteRaised() { raiseCount += 1 }

  var isAccepted: Bool { acceptance != .none }

  mutating func noteAccepted(_ way: Acceptance) { acceptance = max(acceptance, way) }

  /// Others hold state under this node's identity that it did not write: whom they took for a
  /// member may have been another process.
  mutating func noteForeignState() {
    if acceptance == .byPacket { acceptance = .none }
  }

  @inline(__always)
  var nextDue: Instant {
    takeovers.reduce(check?.retryAt ?? .never) { min($0, $1.dueAt) }
  }

  /// Says that this node is no newcomer any more: it has been a member for so long that whoever had
  /// its name before would have been found.
  func isEstablished(_ node: LocalNode) -> Bool {
    isAccepted && node.clock.since(node.startedAt) >= node.namePatience
  }
}

// MARK: This node's own name

extension Names {
  /// What this node does about its name.
  enum Decision: Sendable {
    /// It goes on as a later instance of itself.
    case raise(above: UInt64)
    /// It leaves the name to another.
    case yield(to: MemberID, at: Endpoint)
  }

  /// Begins to find out, by stream, whether another holder of this node's name lives.
  mutating func begin(
    _ check: NameCheck,
    after pause: UInt64,
    _ node: inout LocalNode
  ) -> Decision? {
    guard node.phase == .active, self.check == nil else { return nil }
    self.check = check
    // If the address is this node's own, whoever had it is gone.
    guard check.rivalEndpoint != node.endpoint else { return finishCheck(isAlive: false, &node) }
    self.check?.retryAt = node.clock.advanced(by: pause)
    if pause == 0 { askRival(&node) }
    return nil
  }

  /// Asks the other holder when that is due.
  mutating func advanceCheck(_ node: inout LocalNode) {
    if let check, node.clock >= check.retryAt { askRival(&node) }
  }

  private mutating func askRival(_ node: inout LocalNode) {
    guard let check else { return }
    node.open(.ping, to: check.rivalEndpoint, peer: MemberKey(check.rival), for: .nameCheck)
    self.check?.retryAt = .never
  }

  /// Asks again in a moment, as the rival had no room for a stream, or this node had none; a rival
  /// that had none for as long as it was asked is taken to live.
  mutating func putOffCheck(_ node: inout LocalNode) -> Decision? {
    guard let check else { return nil }
    let retryAt = node.clock.advanced(by: node.shortPause)
    guard retryAt < check.until else { return finishCheck(isAlive: true, &node) }
    self.check?.retryAt = retryAt
    return nil
  }

  /// The rival, which had the name a moment ago, says itself that it stops.
  mutating func outliveRival() { check = nil }

  /// The rival may have begun a later instance since, by which others tell the two apart.
  mutating func noteRival(_ rival: MemberID) { check?.rival = rival }

  mutating func finishCheck(isAlive: Bool, _ node: inout LocalNode) -> Decision? {
    guard let done = check else { return nil }
    check = nil
    guard node.phase == .active else { return nil }
    guard isAlive || done.hasAnswered else {
      return done.isHeldByOthers ? .raise(above: done.rival.generation) : nil
    }
    let own = node.id
    // Of two with the very same identity that others know already, the lower address stays.
    guard node.members.count > 1, done.rival == own, node.endpoint < done.rivalEndpoint else {
      return .yield(to: done.rival, at: done.rivalEndpoint)
    }
    node.tell(
      .member(.nameConflict(own: own, rival: done.rival, address: done.rivalEndpoint))
    )
    // A later instance tells the two apart everywhere, and lets the other one yield.
    return .raise(above: own.generation)
  }
}

/// A check whether another process with this node's name lives.
struct NameCheck: Sendable {
  /// Who has the name, or had it when the look began.
  var rival: MemberID
  let rivalEndpoint: Endpoint
  /// Says that others know the rival as a member, so that this node needs a later generation if the
  /// rival is gone.
  let isHeldByOthers: Bool
  /// Says that the rival has answered others already, so that it keeps the name in any case.
  let hasAnswered: Bool
  /// A rival that was too busy to answer is asked again until then.
  let until: Instant
  var retryAt: Instant = .never
}
