/// Counts the changes in a row that have come straight from their writers.
///
/// If a share p of packets is lost, a single copy misses one of N members in about N × p of all
/// writes. But a run of 16 × N changes then has a chance of e^(−16 × N × p). The product is at most
/// 2.3 %, whatever p is. The single copy nearly halves the traffic of steady writes.
struct CleanRun: Sendable {
  private var length: Int = 0
  /// The change that has ended the last run, and the length of that run.
  private var ended: (key: MemberKey, version: Version, length: Int)?

  private static var lengthPerMember: Int { 16 }

  /// Records a section, which `isDirect` if it came in its own member's push.
  mutating func record(_ section: Section, isDirect: Bool, isNew: Bool) {
    guard section.claim == nil, let version = section.state?.end else { return }
    if isNew, isDirect {
      length += 1
    } else if isNew {
      (ended, length) = ((section.key, version, length), 0)
    } else if isDirect, section.signal == nil, let last = ended,
      (last.key, last.version) == (section.key, version)
    {
      // The push wasn't lost, but only overtaken.
      (ended, length) = (nil, length + last.length)
    }
  }

  mutating func end() { self = CleanRun() }

  /// Returns whether losses are so rare that a change needs only one copy, and its hint can wait.
  func isLong(_ node: borrowing LocalNode) -> Bool {
    length >= Self.lengthPerMember * node.members.liveCount
  }
}
