/// Remembers the members that were declared down and came back, because they may stall again.
struct Comebacks: Sendable {
  private var members: [MemberKey: (count: Int, until: Instant)] = [:]

  /// The number of comebacks from which a member gets the long grace period.
  private static var threshold: Int { 2 }
  /// How long a comeback counts after the member's last refutation, in `flapPenaltySpan`.
  private static var spanCount: Int { 5 }

  func keepsStalling(_ key: MemberKey, now: Instant) -> Bool {
    members[key].map { $0.count >= Self.threshold && now < $0.until } == true
  }

  mutating func recordRefutation(by key: MemberKey, wasDown: Bool, _ node: borrowing LocalNode) {
    let count = (members[key].map { node.clock < $0.until ? $0.count : 0 } ?? 0) + (wasDown ? 1 : 0)
    let span = Self.spanCount * node.configuration.flapPenaltySpan * node.interval
    members[key] = count > 0 ? (count, node.clock.advanced(by: span)) : nil
  }

  mutating func forget(_ key: MemberKey) { members[key] = nil }
}
