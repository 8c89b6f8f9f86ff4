/// Asks every live member for its roster, and whether a new one may be founded.
///
/// The question is a ``LeaseRequest`` with the asker's number of live members in place of a ring.
struct Canvass: Sendable {
  struct Pass: Sendable {
    let sequence: SequenceNumber
    let startedAt: Instant
    /// Whether the members remember this node, because it is about to found a roster.
    let isBinding: Bool
    var answered: Set<MemberKey> = []
    /// Those of them that can vote, because they are no visitors.
    var able: Set<MemberKey> = []
    /// The members that the answers have listed.
    var listed: Set<MemberKey> = []
    /// Whether a list was incomplete, or lacked this node.
    var hasGaps: Bool = false
    var hasObjection: Bool = false
    var hasMetLease: Bool = false
    fileprivate var awaited: [MemberKey] = []
  }

  /// What keeps this node from founding a roster, apart from the answers.
  var isSearching: Bool = false
  var isInMinority: Bool = false
  /// The last member that was about to found a roster, while this node has heard of none.
  var founder: MemberKey?
  /// Whether the operator has said that the missing members are gone.
  var isForced: Bool = false
  /// The voters that the last forced founding has given up.
  var abandoned: [String] = []
  /// Since when the passes have shown that a roster may be founded.
  var clearSince: Instant = .never
  private(set) var pass: Pass?
  private(set) var nextDue: Instant = .never

  /// The most members that a node asks at a time.
  static var windowSize: Int { 32 }

  static func request(isBinding: Bool, _ node: borrowing LocalNode) -> Inquiry.Request {
    let count = UInt64(node.members.liveCount)
    return .lease(
      LeaseRequest(ring: count, size: 0, interval: node.interval, isPreVote: !isBinding)
    )
  }

  mutating func begin(now: Instant) { if nextDue == .never { nextDue = now } }

  mutating func hurry(now: Instant) { if nextDue < .never { nextDue = min(nextDue, now) } }

  mutating func cancel(nextAt time: Instant) { (pass, nextDue, clearSince) = (nil, time, .never) }

  mutating func startPass(isBinding: Bool, _ node: inout LocalNode) {
    pass = Pass(sequence: node.nextSequence(), startedAt: node.clock, isBinding: isBinding)
    nextDue = node.clock
  }

  mutating func endPass(nextAt time: Instant) { (pass, nextDue) = (nil, time) }

  /// Asks the next members, or returns the pass if all have answered.
  mutating func advance(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode) -> Pass? {
    if pass == nil { startPass(isBinding: false, &node) }
    guard let current = pass else { return nil }
    var rest = node.livePeers.filter { !current.answered.contains($0) }
    guard !rest.isEmpty else { return current }
    node.random.shuffle(&rest)
    let members = Array(rest.prefix(Self.windowSize))
    pass?.awaited = members
    let request = Self.request(isBinding: current.isBinding, node)
    outgoing.append(InquiryBatch(request, current.sequence, members))
    let delay = max(
      node.lockRoundLength,
      min(node.clock.since(current.startedAt).eighth, node.interval)
    )
    nextDue = node.clock.advanced(by: delay)
    return nil
  }

  /// Records a member's answer.
  mutating func handle(
    _ vote: Vote,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: borrowing LocalNode
  ) {
    guard var current = pass, current.sequence == sequence, current.awaited.contains(peer) else {
      return
    }
    current.awaited.removeAll { $0 == peer }
    current.answered.insert(peer)
    if !vote.isVisitor { current.able.insert(peer) }
    current.listed.formUnion(vote.list.changes.filter(\.isListed).map(\.member))
    let isListed = vote.list.changes.contains { $0.member == node.key && $0.isListed }
    if vote.list.hasMore || current.isBinding && !isListed { current.hasGaps = true }
    current.hasObjection = current.hasObjection || !vote.agrees
    current.hasMetLease = current.hasMetLease || vote.isActive
    pass = current
    if current.awaited.isEmpty { nextDue = min(nextDue, node.clock) }
  }
}
