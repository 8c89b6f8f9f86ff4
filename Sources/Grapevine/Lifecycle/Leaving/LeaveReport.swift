/// The members that a leaving node notified, and which of them acknowledged the leave.
public struct LeaveReport: Sendable, Hashable, Codable {
  /// The live members that the node notified, at most 12; empty if no other member was live.
  public let asked: [MemberID]
  /// The members in ``asked`` that acknowledged the leave.
  public let acknowledged: [MemberID]

  package init(asked: [MemberID], acknowledged: [MemberID]) {
    self.asked = asked
    self.acknowledged = acknowledged
  }
}

extension LeaveReport: CustomStringConvertible {
  /// The report as `2 of 3 acknowledged: a#1 b#1`.
  public var description: String {
    guard !asked.isEmpty else { return "no other member was live" }
    let count = "\(acknowledged.count) of \(asked.count) acknowledged"
    guard !acknowledged.isEmpty else { return count }
    return "\(count): \(acknowledged.map(\.description).joined(separator: " "))"
  }
}
