/// Remembers the members that were declared down and came back, because they may stall again.
struct Comebacks: Sendable {
  private var members: [MemberKey: (count: Int, at: Instant, until: Instant)] = [:]

  /// The number of comebacks from which a member gets the long grace period.
  private static var threshold: Int { 2 }
  /// How long a comeback counts after the member's last refutation, in `flapPenaltySpan`.
  private static var spanCount: Int { 5 }

  func keepsStalling(_ key: MemberKey, now: Instant) -> Bool {
    members[key].map { $0.count >= Self.threshold && now < $0.until } == true
  }

  /// Returns whether a member is back only on the word of others, or of a stream that it opened.
  func isUnheard(_ key: MemberKey, _ table: borrowing MemberTable) -> Bool {
    guard let comeback = members[key], let slot = table.slot(of: key) else { return false }
    return table.heardAt(slot) < comeback.at
  }

  mutating func recordRefutation(by key: MemberKey, wasDown: Bool, _ node: borrowing LocalNode) {
    let count = (members[key].map { node.clock < $0.until ? $0.count : 0 } ?? 0) + (wasDown ? 1 : 0)
    let span = Self.spanCount * node.configuration.flapPenaltySpan * node.interval
    members[key] = count > 0 ? (count, node.clock, node.clock.advanced(by: span)) : nil
  }

  mutating func forget(_ key: MemberKey) { members[key] = nil }
}
