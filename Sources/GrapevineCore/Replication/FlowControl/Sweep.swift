/// Chooses what a detached node pulls next: it asks for all members in turn, a group at a time.
struct Sweep: Sendable {
  struct Limits {
    /// The number of members that fit in a pull.
    let memberLimit: Int
    /// The number of pulls that may be unanswered.
    let pullLimit: Int
    let neighbors: [MemberKey]
  }

  private(set) var movedAt: Instant = .zero
  /// The member that is next.
  private var cursor: MemberKey = .lowest
  /// The number of members that share an answer.
  private var groupSize: Int = 1
  /// One bit for each of the last 16 answers, set if that answer had little to bring.
  private var sparseAnswers: UInt16 = 0
  /// The peers that recently had little to send or were silent, and when to ask them again.
  private var resting: [(peer: MemberKey, until: Instant)] = []

  /// How long a peer isn't asked after an answer that was hardly worth its request.
  static var restTime: TimeAmount { .milliseconds(25) }
  private static var groupLimit: Int { 64 }

  var nextDue: Instant { resting.reduce(.never) { min($0, $1.until) } }

  mutating func rest(_ peer: MemberKey, until time: Instant) { resting.append((peer, time)) }
  mutating func endRests(now: Instant) { resting.removeAll { $0.until <= now } }

  /// Adapts the size of the groups, so that their changes about fill an answer.
  mutating func record(
    _ plan: Pulls.Plan,
    answerSize: Int,
    isCut: Bool,
    _ node: borrowing LocalNode
  ) {
    guard plan.isSweep else { return }
    let isSparse = answerSize < 256 + 2 * DigestEntry.minimumSize * plan.members.count
    sparseAnswers = sparseAnswers << 1 | (isSparse ? 1 : 0)
    if isSparse, !isCut { rest(plan.peer, until: node.clock.advanced(by: Self.restTime)) }
    let growth = max(groupSize / 4, answerSize <= node.configuration.maximumPacketSize ? 1 : 0)
    groupSize = isCut ? max(1, groupSize * 3 / 4) : min(groupSize + growth, Self.groupLimit)
  }

  mutating func next(
    _ limits: Limits,
    besides open: [Pulls.Plan],
    _ gaps: Gaps,
    _ failures: FailedPulls,
    _ node: inout LocalNode
  ) -> Pulls.Plan? {
    func isFree(_ peer: MemberKey) -> Bool {
      !open.contains { $0.peer == peer } && !resting.contains { $0.peer == peer }
    }
    let peers = limits.neighbors.filter(isFree)
    guard !peers.isEmpty else { return nil }
    let (count, start) = (node.members.count, node.members.position(atOrAbove: cursor))
    // No member is in two open pulls. So many pulls need small groups, which pay only if most
    // answers are worth their requests.
    let isSparse = sparseAnswers.nonzeroBitCount > sparseAnswers.bitWidth / 3
    let share = max(1, (count - 1) / (isSparse ? 2 : limits.pullLimit))
    var keys: [MemberKey] = []
    for step in 0..<count {
      let key = node.members.key(at: (start + step) % count)
      guard key != node.key, !gaps.contains(key),
        !open.contains(where: { $0.members.contains(key) })
      else { continue }
      keys.append(key)
      if keys.count == min(groupSize, share, limits.memberLimit) { break }
    }
    guard let last = keys.last else { return nil }
    // An owner has the latest values. But if few members write, each of their links would carry the
    // same values to all others. Then it is mostly the nearest neighbor that asks the owner.
    let mayAskAny = !isSparse || node.random.chance(1, outOf: 32)
    var owner = peers.first { keys.contains($0) && (mayAskAny || $0 == limits.neighbors[0]) }
    if owner == nil, !isSparse, !node.prefersContacts {
      owner = keys.first { isFree($0) && failures.isResponsive($0, node.members) }
    }
    // Wait for an owner that is answering another pull. Otherwise peers end up being asked for each
    // other's changes, and each answer frees only the same choice again.
    let isOwnerBusy = open.contains { keys.contains($0.peer) }
    guard owner != nil || isSparse || !isOwnerBusy else { return nil }
    let peer = owner ?? peers[node.random.index(peers.count)]
    if owner == nil { keys.removeAll { $0 == peer } }
    (cursor, movedAt) = (last.next, node.clock)
    return Pulls.Plan(peer: peer, members: keys, isPaced: true, isSweep: true)
  }
}
