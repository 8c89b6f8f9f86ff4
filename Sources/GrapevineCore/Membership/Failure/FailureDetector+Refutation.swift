// Refutes claims that this node is suspected or down.
extension FailureDetector {
  /// The kind of claim that this node refuted.
  enum Refutation: Sendable {
    case suspicion
    case down
  }

  /// Refutes a claim against this node by raising its incarnation.
  mutating func refute(_ claimed: MemberStatus, _ node: inout LocalNode) -> Refutation? {
    let own = node.members.status(node.slot)
    guard node.phase == .active, claimed.incarnation >= own.incarnation,
      claimed.incarnation < .max, claimed != own, !Mutation.neverRefute.isEnabled
    else { return nil }
    muteCheck.begin(now: node.clock)
    let status = MemberStatus(incarnation: claimed.incarnation + 1)
    node.members.update(node.slot) { $0.status = status }
    node.metrics.refutations += 1
    guard claimed.state == .down else { return .suspicion }
    resetSilenceTimers(&node)
    // The other members may only have seemed to stall.
    comebacks = Comebacks()
    return .down
  }
}
