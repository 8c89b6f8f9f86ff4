import GrapevineCore

/// Records every suspicion, down declaration, refutation and leave, to validate member statuses.
///
/// Nothing is ever removed, because a status can mention a process long after it has died.
struct Testimony {
  private var accusations: Set<Suspected> = []
  /// For each observer, how many of its suspicions were superseded before they could be recorded.
  private var unseen: [MemberKey: Int] = [:]
  private var verdicts: Set<Judged> = []
  private var incarnations: [MemberKey: UInt64] = [:]
  private var departed: Set<MemberKey> = []

  private struct Suspected: Hashable {
    let member: MemberKey
    let incarnation: UInt64
    let accuser: MemberKey
  }

  private struct Judged: Hashable {
    let member: MemberKey
    let incarnation: UInt64
  }

  /// Records that an observer suspected a member, and returns whether the suspicion is new.
  @discardableResult
  mutating func accused(_ member: MemberKey, _ incarnation: UInt64, by accuser: MemberKey) -> Bool {
    let accusation = Suspected(member: member, incarnation: incarnation, accuser: accuser)
    return accusations.insert(accusation).inserted
  }

  /// Records suspicions that an engine counted but that no longer appear in its member statuses.
  ///
  /// A newer status superseded them in the same step, but the engine's packets may still carry
  /// them.
  mutating func accusedUnseen(_ count: Int, by accuser: MemberKey) {
    unseen[accuser, default: 0] += count
  }

  /// Returns whether a suspicion was recorded, or else can be matched to an unobserved one.
  mutating func admits(_ accuser: MemberKey, _ member: MemberKey, _ incarnation: UInt64) -> Bool {
    if hasAccused(accuser, member, incarnation) { return true }
    guard let count = unseen[accuser], count > 0 else { return false }
    unseen[accuser] = count - 1
    return accused(member, incarnation, by: accuser)
  }

  /// Records that an engine declared a member down.
  mutating func judged(_ member: MemberKey, _ incarnation: UInt64) {
    verdicts.insert(Judged(member: member, incarnation: incarnation))
  }

  /// Records that a member raised its own incarnation.
  mutating func raised(_ member: MemberKey, to incarnation: UInt64) {
    incarnations[member] = max(incarnations[member] ?? 0, incarnation)
  }

  mutating func left(_ member: MemberKey) {
    departed.insert(member)
  }

  private func hasAccused(_ accuser: MemberKey, _ member: MemberKey, _ incarnation: UInt64) -> Bool
  {
    accusations.contains(
      Suspected(member: member, incarnation: incarnation, accuser: accuser)
    )
  }

  func isJudged(_ member: MemberKey, _ incarnation: UInt64) -> Bool {
    verdicts.contains(Judged(member: member, incarnation: incarnation))
  }

  /// Returns the highest incarnation that the member itself has used.
  func incarnation(of member: MemberKey) -> UInt64 { incarnations[member] ?? 0 }

  func hasLeft(_ member: MemberKey) -> Bool { departed.contains(member) }
}
