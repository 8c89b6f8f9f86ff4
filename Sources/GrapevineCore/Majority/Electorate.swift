/// Tracks the voters of a majority ring, and decides how many votes a round needs.
struct Electorate: Sendable {
  private let scope: LockScope
  /// The most members that the ring ever has, according to the user.
  let size: Int
  /// The members that have left, or whose exit this node has checked itself.
  var ended: Set<MemberKey> = []
  /// The voters of rounds that had more than ``size`` votes; they still count while they are down.
  private var excessVoters: Set<MemberKey> = []
  /// The sizes of the members that disagree with this node.
  private var otherSizes: [MemberKey: Int] = [:]
  /// The first mistake of each kind, as of the last round.
  private(set) var mistakes: [MajorityStatus.Mistake] = []

  init(of scope: LockScope, size: Int) {
    self.scope = scope
    self.size = size
  }

  var quorum: Int {
    max(size, excessVoters.count) / 2 + (Mutation.majorityNeedsHalf.isEnabled ? 0 : 1)
  }

  mutating func record(size: Int, of member: MemberKey) {
    otherSizes[member] = size == self.size ? nil : size
  }

  mutating func recordVotes(of voters: [MemberKey]) {
    if voters.count > size { excessVoters.formUnion(voters) }
  }

  /// Catches up with the member table, and returns the peers to ask for votes.
  ///
  /// - Complexity: O(members).
  mutating func refresh(_ node: inout LocalNode) -> [MemberKey] {
    ended = ended.filter { node.members.contains($0) && !node.members.isLive($0) }
    excessVoters = excessVoters.subtracting(ended).filter { member in
      node.usesMajority(member, in: scope) == true
        && node.members.slot(of: member).map(node.isLeaving) == false
    }
    var (peers, others): ([MemberKey], [MemberKey]) = ([], [])
    for member in node.livePeers {
      guard let usesMajority = node.usesMajority(member, in: scope) else { continue }
      if usesMajority { peers.append(member) } else { others.append(member) }
    }
    otherSizes = otherSizes.filter { peers.contains($0.key) }
    mistakes = excessVoters.count > size ? [.tooManyVoters(excessVoters.count)] : []
    if let (member, size) = otherSizes.min(by: { $0.key < $1.key }) {
      mistakes += node.members.identities(of: [member]).map { .otherSize(size, at: $0) }
    }
    mistakes += node.members.identities(of: others).prefix(1).map { .noMajority(at: $0) }
    return Array(peers.prefix(LeaseReply.askerLimit))
  }
}
