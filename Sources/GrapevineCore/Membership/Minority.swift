/// Counts the members that this node has lost to silence, to tell whether it is in a minority.
struct Minority: Sendable {
  private struct Loss: Sendable {
    let member: MemberKey
    let name: String
    let endpoint: Endpoint
    let time: Instant
  }

  /// The members that haven't returned, oldest first.
  private var losses: [Loss] = []
  /// Whether a new member has joined a minority; a single one must not tip the balance.
  private var hasGrown: Bool = false
  /// The number of live members, without visitors, as of the last review with losses.
  private(set) var liveCount: Int = 1
  /// Whether this node is with fewer than half of the members.
  private(set) var isInMinority: Bool = false
  /// Whether the lost members may take themselves for the cluster; of two halves, one does.
  private(set) var isOutweighed: Bool = false

  /// The most lost members that a node remembers.
  static var lossLimit: Int { 1_024 }
  /// The intervals for which the larger side counts a lost member.
  private static var lossLifetime: Int { 60 }

  var lossCount: Int { losses.count }

  func hasRecentLoss(now: Instant, interval: TimeAmount) -> Bool {
    losses.last.map { now.since($0.time) < Self.lossLifetime * interval } == true
  }

  mutating func recordLoss(inSlot slot: Int, _ node: borrowing LocalNode) {
    let (members, now) = (node.members, node.clock)
    let (key, name) = (members.key(inSlot: slot), members.id(inSlot: slot).name)
    if losses.count == Self.lossLimit { losses.removeFirst() }
    losses.append(
      Loss(member: key, name: name, endpoint: members.endpoint(inSlot: slot), time: now)
    )
  }

  /// Stops counting a member that has exited, left or restarted.
  mutating func recordEnd(of member: MemberKey) { losses.removeAll { $0.member == member } }

  /// Stops counting a member whose name or address has come back, even after it has expired.
  mutating func recordArrival(inSlot slot: Int, _ node: borrowing LocalNode) {
    let (name, count) = (node.members.id(inSlot: slot).name, losses.count)
    let endpoint = node.members.endpoint(inSlot: slot)
    losses.removeAll { $0.name.hasSameBytes(as: name) || $0.endpoint == endpoint }
    hasGrown = hasGrown || isInMinority && losses.count == count && !node.isVisitor(slot)
  }

  /// Counts again, and forgets the old losses unless they may have a roster of their own.
  ///
  /// A lost `founder` may have one, however few are with it. None has if this side `goesOn` under a
  /// lease. Without a lease, a lone node forgets nobody, since it may be the one that is cut off.
  mutating func review(founder: MemberKey?, goesOn: Bool, _ node: borrowing LocalNode) {
    guard !losses.isEmpty else { return self = Minority() }
    let members = node.members
    let live = (0..<members.count).filter { members.isLive($0) && !node.isVisitor($0) }
    liveCount = live.count
    isInMinority = losses.count >= liveCount + (hasGrown ? 0 : 1)
    isOutweighed =
      isInMinority || losses.contains { $0.member == founder }
      || losses.count == liveCount
        && losses.contains { loss in live.allSatisfy { loss.member < members.key(inSlot: $0) } }
    guard !isOutweighed && liveCount > 1 || goesOn else { return }
    let lifetime = Self.lossLifetime * node.interval
    hasGrown = false
    losses.removeAll { node.clock.since($0.time) >= lifetime }
  }
}

extension LocalNode {
  func isVisitor(_ slot: Int) -> Bool { members.state(slot).has(ReservedKeys.visitor) }
}
