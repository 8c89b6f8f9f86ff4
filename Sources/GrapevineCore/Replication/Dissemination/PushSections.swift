/// Assembles the sections of a push, up to the size of one packet.
struct PushSections: Sendable {
  private(set) var bytes: [UInt8] = []
  /// Whether the push has only status changes, which are rate limited; see ``PushHeader``.
  private(set) var isRateLimited = true
  private(set) var includesSelf = false
  private(set) var hasMark: Bool = false
  /// Whether the push has only one member's status, and a checked exit mark for it.
  private(set) var isOneCheckedMark: Bool = false
  private var memberCount: Int = 0
  private let limit: Int
  private let own: MemberKey

  init(limit: Int, own: MemberKey) {
    self.limit = limit - PacketHeader.size - PushHeader.size
    self.own = own
  }

  var isEmpty: Bool { bytes.isEmpty }

  mutating func removeAll() {
    self = PushSections(limit: limit + PacketHeader.size + PushHeader.size, own: own)
  }

  /// Adds an exit mark for a member, if the mark fits and this node still suspects the member.
  mutating func addExitMark(for record: MemberRecord, isChecked: Bool) {
    guard bytes.count + ExitMark.sectionSize <= limit, record.status.suspectedBy.contains(own)
    else { return }
    let mark = Section.begin(record.key, in: &bytes)
    ExitMark(incarnation: record.status.incarnation, observer: own, isChecked: isChecked)
      .write(to: &bytes)
    Section.end(mark, in: &bytes)
    (hasMark, isOneCheckedMark) = (true, isChecked && memberCount == 1)
  }

  /// Adds a member's pending section if all of it fits, and otherwise adds nothing.
  ///
  /// - Returns: `.complete` if the section was added, `.bufferFull` if it may still fit in an empty
  ///   packet, or `.needsStream` if it is too large for a packet.
  mutating func add(_ pending: PendingSection, _ record: MemberRecord, now: Instant)
    -> SectionOutcome
  {
    let isExemptFromLimit =
      pending.needsIdentity
      ? record.status.incarnation == 0 : pending.replica != record.state.progress
    var pending = pending
    let start = bytes.count
    let outcome = record.write(
      &pending,
      to: &bytes,
      limit: limit,
      share: limit,
      entryLimit: limit,
      now: now
    )
    guard outcome != .complete else {
      isRateLimited = isRateLimited && !isExemptFromLimit
      includesSelf = includesSelf || record.key == own
      (memberCount, isOneCheckedMark) = (memberCount + 1, false)
      return .complete
    }
    bytes.removeLast(bytes.count - start)
    return start > 0 ? .bufferFull : .needsStream
  }
}
