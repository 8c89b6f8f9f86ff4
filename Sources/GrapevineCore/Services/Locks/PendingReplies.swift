/// The members whose agreement a ``LockClaim`` lacks, and the state of the request to each.
struct PendingReplies: Sendable {
  enum Stage: Sendable {
    case unasked
    case asked
    /// The member replied without agreeing, and will be asked again later.
    case refused
  }

  private(set) var members: [MemberKey]
  private var stages: [Stage]
  /// The sequence number that precedes the current requests; replies to older ones are ignored.
  var sequence: SequenceNumber

  init(from members: [MemberKey] = [], after sequence: SequenceNumber = 0) {
    self.members = members
    self.sequence = sequence
    stages = members.map { _ in .unasked }
  }

  func contains(_ member: MemberKey) -> Bool { members.contains(member) }

  /// Returns whether a reply answers a current request; `latest` is the node's last request.
  func expects(_ reply: SequenceNumber, from member: MemberKey, latest: SequenceNumber) -> Bool {
    reply != sequence && reply &- sequence <= latest &- sequence && contains(member)
  }

  /// Marks a member as unasked, or returns false if it already is.
  mutating func require(_ member: MemberKey) -> Bool {
    if let index = members.firstIndex(of: member) {
      return exchange(&stages[index], with: .unasked) != .unasked
    }
    members.append(member)
    stages.append(.unasked)
    return true
  }

  /// Moves a member from `stage` to `next`, or returns false if it isn't at `stage`.
  mutating func move(_ member: MemberKey, from stage: Stage, to next: Stage) -> Bool {
    guard let index = members.firstIndex(of: member), stages[index] == stage else { return false }
    stages[index] = next
    return true
  }

  mutating func remove(_ member: MemberKey) {
    guard let index = members.firstIndex(of: member) else { return }
    members.remove(at: index)
    stages.remove(at: index)
  }
}
