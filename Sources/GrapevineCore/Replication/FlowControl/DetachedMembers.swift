/// The members whose links can't carry the cluster's changes, so that shared pushes leave them out.
package struct DetachedMembers: Sendable {
  /// When each member's notice ends.
  private var ends: [MemberKey: Instant] = [:]

  /// The longest time for which a notice holds; a member that stays detached repeats its notice.
  package static let noticeLifetime: TimeAmount = .seconds(30)

  package init() {}

  var isEmpty: Bool { ends.isEmpty }
  var count: Int { ends.count }

  func contains(_ key: MemberKey) -> Bool { !ends.isEmpty && ends[key] != nil }

  /// Records a member's notice; a duration of zero attaches the member.
  mutating func record(_ key: MemberKey, for duration: TimeAmount, now: Instant) {
    ends[key] = duration == .zero ? nil : now.advanced(by: min(duration, Self.noticeLifetime))
    if ends.isEmpty { ends = [:] }
  }

  /// Drops the notices that have ended, and those of members that aren't live.
  mutating func expire(now: Instant, _ members: MemberTable) {
    if !ends.isEmpty { ends = ends.filter { $0.value > now && members.isLive($0.key) } }
  }
}
