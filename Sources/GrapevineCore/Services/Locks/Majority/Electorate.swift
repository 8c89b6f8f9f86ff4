/// Tracks the voters of a majority ring, and decides how many votes a round needs.
struct Electorate: Sendable {
  private let scope: LockScope
  /// The most members that the ring ever has, according to the user.
  let size: Int
  /// When members left or passed this node's exit check, for as long as voters may list them.
  private var ends: [MemberKey: Instant] = [:]
  /// The voters of rounds that had more than ``size`` votes; they still count while they are down.
  private var excessVoters: Set<MemberKey> = []
  /// The latest request of each member that has asked recently.
  private var requests: [MemberKey: (request: LeaseRequest, time: Instant)] = [:]
  /// The first mistake of each kind, as of the last round.
  private(set) var mistakes: [MajorityStatus.Mistake] = []
  private(set) var crowdedZone: MajorityStatus.CrowdedZone?
  /// Since when the ring has had fewer voters than ``size``.
  private var shortSince: Instant = .never

  /// The number of intervals after which missing voters are no longer expected.
  private static var vacancyIntervals: Int { 120 }

  init(of scope: LockScope, size: Int) {
    self.scope = scope
    self.size = size
  }

  var quorum: Int {
    max(size, excessVoters.count) / 2 + (Mutation.majorityNeedsHalf.isEnabled ? 0 : 1)
  }

  func hasEnded(_ member: MemberKey, _ members: borrowing MemberTable) -> Bool {
    let state = members.slot(of: member).map { members.status($0).state }
    return state == .left || state != .alive && ends[member] != nil
  }

  mutating func recordEnd(of member: MemberKey, now: Instant) {
    ends[member] = now
    excessVoters.remove(member)
  }

  mutating func record(_ request: LeaseRequest, of member: MemberKey, now: Instant) {
    requests[member] = (request, now)
  }

  mutating func recordVotes(of voters: [MemberKey]) {
    if voters.count > size { excessVoters.formUnion(voters) }
  }

  /// Catches up with the member table, and returns the peers to ask for votes.
  ///
  /// - Complexity: O(members).
  mutating func refresh(_ node: inout LocalNode) -> [MemberKey] {
    ends = ends.filter { node.clock.since($0.value) < 2 * node.voteLifetime }
    requests = requests.filter { node.clock.since($0.value.time) < node.voteLifetime }
    excessVoters = excessVoters.filter { member in
      node.usesMajority(member, in: scope) == true
        && node.members.slot(of: member).map(node.isLeaving) == false
    }
    var (peers, others): ([MemberKey], [MemberKey]) = ([], [])
    for member in node.livePeers {
      // A member's announcement can be stuck behind its writes, but its requests can't.
      let usesMajority = requests[member] != nil ? true : node.usesMajority(member, in: scope)
      if usesMajority == true { peers.append(member) }
      if usesMajority == false { others.append(member) }
    }
    let settings = zip(node.members.identities(of: peers), peers).compactMap { id, member in
      requests[member].map { (id: id, size: Int($0.request.size), interval: $0.request.interval) }
    }
    mistakes = excessVoters.count > size ? [.tooManyVoters(excessVoters.count)] : []
    if let other = settings.first(where: { $0.size != size }) {
      mistakes.append(.otherSize(other.size, at: other.id))
    }
    if let other = settings.first(where: { $0.interval != node.interval }) {
      mistakes.append(.otherInterval(at: other.id))
    }
    mistakes += node.members.identities(of: others).prefix(1).map { .noMajority(at: $0) }
    let voters = Array(peers.prefix(LeaseReply.askerLimit))
    // A leaving member abstains, and its replacement may already run in the same zone.
    let staying = (voters + [node.key]).filter {
      node.members.slot(of: $0).map(node.isLeaving) == false
    }
    reviewZones(of: staying, node)
    return voters
  }

  private mutating func reviewZones(of voters: [MemberKey], _ node: borrowing LocalNode) {
    let zones = voters.compactMap(node.members.zone(of:)).sorted()
    func zone(neededAmong count: Int) -> String? {
      count < quorum ? nil : zip(zones, zones.dropFirst(max(1, count - quorum))).first(where: ==)?.0
    }
    // During a start or a rolling update, the missing voters may yet come to other zones.
    shortSince = voters.count < size ? min(shortSince, node.clock) : .never
    let isLasting =
      node.clock.since(min(shortSince, node.clock)) >= Self.vacancyIntervals * node.interval
    crowdedZone = zone(neededAmong: isLasting ? voters.count : size).map { .init(name: $0) }
  }
}
