import GrapevineCore

/// Records every suspicion, down declaration, refutation and leave, to validate member statuses.
///
/// Nothing is ever removed, because a status can mention a process long after it has died.
struct StatusLog {
  private var suspicions: Set<SuspicionRecord> = []
  /// For each observer, how many of its suspicions were superseded before they could be recorded.
  private var unobservedCounts: [MemberKey: Int] = [:]
  private var downDeclarations: Set<DownDeclaration> = []
  private var incarnations: [MemberKey: UInt64] = [:]
  private var departed: Set<MemberKey> = []

  private struct SuspicionRecord: Hashable {
    let member: MemberKey
    let incarnation: UInt64
    let observer: MemberKey
  }

  private struct DownDeclaration: Hashable {
    let member: MemberKey
    let incarnation: UInt64
  }

  /// Records that an observer suspected a member, and returns whether the suspicion is new.
  @discardableResult
  mutating func recordSuspicion(_ member: MemberKey, _ incarnation: UInt64, by observer: MemberKey)
    -> Bool
  {
    let suspicion = SuspicionRecord(member: member, incarnation: incarnation, observer: observer)
    return suspicions.insert(suspicion).inserted
  }

  /// Records unobserved suspicions, which an engine counted but which appear in no member status.
  ///
  /// A newer status superseded them in the same step, but the engine's packets may still carry
  /// them.
  mutating func recordUnobservedSuspicions(_ count: Int, by observer: MemberKey) {
    unobservedCounts[observer, default: 0] += count
  }

  /// Returns whether the observer could have raised this suspicion.
  ///
  /// If the suspicion isn't recorded, it uses up one of the observer's unobserved suspicions.
  mutating func matchSuspicion(_ observer: MemberKey, _ member: MemberKey, _ incarnation: UInt64)
    -> Bool
  {
    if hasSuspected(observer, member, incarnation) { return true }
    guard let count = unobservedCounts[observer], count > 0 else { return false }
    unobservedCounts[observer] = count - 1
    return recordSuspicion(member, incarnation, by: observer)
  }

  /// Records that an engine declared a member down.
  mutating func recordDown(_ member: MemberKey, _ incarnation: UInt64) {
    downDeclarations.insert(DownDeclaration(member: member, incarnation: incarnation))
  }

  /// Records that a member raised its own incarnation.
  mutating func recordIncarnation(_ member: MemberKey, to incarnation: UInt64) {
    incarnations[member] = max(incarnations[member] ?? 0, incarnation)
  }

  mutating func recordLeave(_ member: MemberKey) {
    departed.insert(member)
  }

  private func hasSuspected(_ observer: MemberKey, _ member: MemberKey, _ incarnation: UInt64)
    -> Bool
  {
    suspicions.contains(
      SuspicionRecord(member: member, incarnation: incarnation, observer: observer)
    )
  }

  func wasDeclaredDown(_ member: MemberKey, _ incarnation: UInt64) -> Bool {
    downDeclarations.contains(DownDeclaration(member: member, incarnation: incarnation))
  }

  /// Returns the highest incarnation that the member itself has used.
  func incarnation(of member: MemberKey) -> UInt64 { incarnations[member] ?? 0 }

  func hasLeft(_ member: MemberKey) -> Bool { departed.contains(member) }
}
