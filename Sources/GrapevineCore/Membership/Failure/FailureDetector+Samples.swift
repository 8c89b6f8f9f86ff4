// Pings a random unobserved member every 16 rounds, but never suspects it.
//
// Timeouts and grace periods then fit a long path before the first heartbeat is missed. And the
// state of a member without UDP spreads even if all its observers refuse that state.
extension FailureDetector {
  /// A member that this node has pinged, and when it first did.
  typealias Sample = (key: MemberKey, pingedAt: Instant)

  private static var sampleRounds: UInt64 { 16 }
  private static var samplePingLimit: UInt64 { 6 }

  /// Runs one round, and returns a member that has answered none of its pings.
  mutating func runSample(inRound round: UInt64, _ node: inout LocalNode) -> MemberKey? {
    guard node.phase == .active, !node.prefersContacts else { return nil }
    let step: UInt64 = (round + Self.sampleRounds / 2) % Self.sampleRounds
    guard step > 0 else {
      beginSample(&node)
      return nil
    }
    guard let sample, let slot = node.members.slot(of: sample.key), node.members.isLive(slot),
      node.members.heardAt(slot) < sample.pingedAt
    else { return nil }
    if step < Self.samplePingLimit { _ = node.ping(slot, node.expectAck(for: .timedPing)) }
    return step == Self.sampleRounds - 1 ? sample.key : nil
  }

  private mutating func beginSample(_ node: inout LocalNode) {
    sample = nil
    guard let slot = node.randomLiveMember(), case let key = node.members.key(inSlot: slot),
      observations.index(of: key) == nil
    else { return }
    timedPing.send(to: slot, &node)
    sample = (key, node.clock)
  }
}
