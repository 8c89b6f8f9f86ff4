/// Decides when a detached node returns to the trees, and when it repeats its notice.
struct Detachment: Sendable {
  /// When this node detached itself; nil while it is attached.
  private(set) var since: Instant?
  private var attachedAt: Instant?
  /// How long the node must keep up before it attaches itself.
  private var probation: TimeAmount = Self.probationRange.lowerBound
  /// When this node last had more to pull or to upload than its link carried.
  private var behindAt: Instant = .zero
  /// When this node last wrote or pulled a change.
  private var activeAt: Instant = .zero
  private var noticeAt: Instant = .zero
  private var reminderAt: Instant = .zero

  /// The probation quadruples each time that the link fills up again soon after it.
  private static var probationRange: ClosedRange<TimeAmount> { .seconds(2) ... .seconds(32) }
  /// The time without a change after which even a node with a backlog attaches itself.
  private static var stallLimit: TimeAmount { .seconds(10) }
  /// The time between two reminders to members that have missed the notice.
  private static var reminderPause: TimeAmount { .milliseconds(50) }

  mutating func begin(now: Instant) {
    let isRelapse = attachedAt.map { now.since($0) < Self.probationRange.upperBound } ?? false
    probation =
      isRelapse
      ? min(4 * probation, Self.probationRange.upperBound) : Self.probationRange.lowerBound
    (since, behindAt, activeAt, noticeAt) = (now, now, now, now)
    reminderAt = now.advanced(by: 4 * Self.reminderPause)
  }

  mutating func recordBacklog(at time: Instant) { behindAt = max(behindAt, time) }
  mutating func recordChange(now: Instant) { activeAt = now }

  /// Ends the detachment if the node has kept up or the changes have stopped, and returns whether
  /// it did.
  mutating func endIfRecovered(_ node: borrowing LocalNode) -> Bool {
    let isIdle = node.clock.since(max(activeAt, behindAt)) >= Self.probationRange.lowerBound.half
    // A backlog that doesn't move, such as state over a limit, is no reason to stay detached.
    let isStalled = node.clock.since(activeAt) >= Self.stallLimit
    guard since != nil, isIdle || isStalled || node.clock.since(behindAt) >= probation else {
      return false
    }
    (since, attachedAt, noticeAt) = (nil, node.clock, node.clock)
    return true
  }

  /// Returns whether to tell all members again that this node is detached, or attached.
  mutating func allowRenewal(now: Instant) -> Bool {
    guard let changedAt = since ?? attachedAt else { return false }
    // A full queue may lose the first notice, so the next ones follow soon.
    let pause = 4 * noticeAt.since(changedAt)
    guard since != nil || pause < DetachedMembers.noticeLifetime.half,
      now.since(noticeAt) >= min(pause, DetachedMembers.noticeLifetime.half)
    else { return false }
    noticeAt = now
    return true
  }

  /// Returns whether to repeat the notice to a member that still sends shared pushes.
  mutating func allowReminder(now: Instant) -> Bool {
    guard since != nil, now >= reminderAt else { return false }
    reminderAt = now.advanced(by: Self.reminderPause)
    return true
  }
}
