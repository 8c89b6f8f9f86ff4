/// The additional condition of a claim under a lease: every listed member must agree.
struct Clearance: Sendable {
  /// The number of the first round that starts after the claim.
  private let round: Int
  /// The members that agreed before that round succeeded.
  private var agreed: [MemberKey] = []
  /// The listed members that haven't agreed, or nil until the round has succeeded.
  private(set) var awaited: [MemberKey]?

  init(round: Int) {
    self.round = round
  }

  mutating func recordAgreement(of member: MemberKey) {
    if awaited == nil, !agreed.contains(member) { agreed.append(member) }
    awaited?.removeAll { $0 == member }
  }

  func mayAwait(_ member: MemberKey) -> Bool {
    awaited?.contains(member) ?? !agreed.contains(member)
  }

  /// Applies the outcome of a round, and returns whether the claim must restart.
  mutating func handle(_ outcome: Lease.Outcome) -> Bool {
    switch outcome {
    case .failed(let number): return number == round
    case .renewed(let number, _) where number < round: return false
    case .renewed(_, let listed):
      if awaited == nil { (awaited, agreed) = (listed.subtracting(agreed).sorted(), []) }
      if Mutation.majorityKeepsEpoch.isEnabled { awaited?.removeAll { !listed.contains($0) } }
      // A member whose lease has ended may have held the lock under a higher epoch.
      return awaited?.allSatisfy(listed.contains) == false
    }
  }
}
