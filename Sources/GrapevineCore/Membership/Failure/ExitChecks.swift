/// Confirms a crash that observers inferred from closed liveness connections, so that the member
/// can be declared down immediately.
///
/// Two observers must have seen their liveness connection close. A check pings the member and
/// connects to it. It passes if the connection is refused or another instance answers, and the ping
/// gets no reply. The checks of two observers can stand in for this node's own. That halves the
/// packets that a kill costs in `eval peers`.
struct ExitChecks: Sendable {
  /// What a check has led to.
  enum Outcome {
    /// This node must now push the mark that it has held back.
    case mark(MemberKey, isChecked: Bool)
    case exited(slot: Int)
  }

  private struct Check: Sendable {
    let key: MemberKey
    let first: ExitMark
    /// The time from which a packet shows that the member may still run.
    var silentSince: Instant
    var isConfirmed = false
    /// Whether the first two marks were checked ones.
    var isCheckedByOthers: Bool = false
    var hasPassed: Bool = false
    /// Until when this node holds its own mark back, while it checks.
    var markDueAt: Instant = .never
    var attemptCount = 0
    var stream: StreamID?
    /// Whether the last connection attempt showed that the member no longer listens on its port.
    var isPortGone = false
    var dueAt = Instant.never

    mutating func confirm(at now: Instant) {
      if !isConfirmed, attemptCount == 0 || hasPassed { dueAt = now }
      isConfirmed = true
    }
  }

  private var checks: [Check] = []
  /// The member of the last mark, and when that mark arrived.
  private var lastMark: (key: MemberKey, at: Instant)?

  /// The maximum number of concurrent checks.
  static let limit = 64
  /// The maximum number of connection attempts per member.
  static let attemptLimit = 4
  /// The minimum time to wait for an ack.
  static let minimumAckTimeout = TimeAmount.milliseconds(5)

  /// The time within which the marks of two members show that processes have ended together.
  private static var groupTime: TimeAmount { .milliseconds(500) }

  var count: Int { checks.count }

  @inline(__always)
  var nextDue: Instant { checks.reduce(.never) { min($0, min($1.dueAt, $1.markDueAt)) } }

  /// Records that an observer saw its liveness connection to a suspected member close.
  ///
  /// `needsSecond` is false if there is no other observer. One report is then enough to confirm
  /// each pending check. The same holds if processes end together, and may be those observers.
  mutating func record(
    _ mark: ExitMark,
    about key: MemberKey,
    needsSecond: Bool,
    at now: Instant
  ) {
    if checks.count < Self.limit, !checks.contains(where: { $0.key == key }) {
      checks.append(Check(key: key, first: mark, silentSince: now))
    }
    let last = exchange(&lastMark, with: (key, now))
    let isGroup = last.map { $0.key != key && now.since($0.at) < Self.groupTime } == true
    for index in checks.indices where !checks[index].isConfirmed {
      let check = checks[index]
      let isSecond = check.key == key && check.first.observer != mark.observer
      guard isSecond || !needsSecond || isGroup else { continue }
      checks[index].confirm(at: now)
      checks[index].isCheckedByOthers = isSecond && check.first.isChecked && mark.isChecked
    }
  }

  /// Takes a report that a member is down in place of its second mark, which may have been lost.
  mutating func recordReport(about key: MemberKey, at now: Instant) {
    if let index = checks.firstIndex(where: { $0.key == key }) { checks[index].confirm(at: now) }
  }

  /// Checks a member before this node pushes its mark; returns false if that would help nobody.
  mutating func holdMark(about key: MemberKey, _ node: borrowing LocalNode) -> Bool {
    guard node.configuration.observerCount > 1,
      let index = checks.firstIndex(where: { $0.key == key && $0.attemptCount == 0 })
    else { return false }
    let time = Self.attemptLimit * Self.ackTimeout(roundTrip: node.roundTrip)
    checks[index].markDueAt = node.clock.advanced(by: min(time, node.interval))
    (checks[index].dueAt, checks[index].isCheckedByOthers) = (node.clock, false)
    return true
  }

  private static func ackTimeout(roundTrip: TimeAmount) -> TimeAmount {
    max(2 * roundTrip, minimumAckTimeout)
  }

  /// Ends the check of a member that is no longer suspected in the same incarnation.
  mutating func remove(_ key: MemberKey, _ streams: inout Streams) {
    guard let index = checks.firstIndex(where: { $0.key == key }) else { return }
    if let stream = checks.remove(at: index).stream { streams.close(stream, .abort) }
  }

  /// Cancels all checks, because acks may still be unread after a process pause.
  mutating func removeAll(_ streams: inout Streams) {
    while let check = checks.last { remove(check.key, &streams) }
  }

  /// Handles the result of a check's connection: the key of the node that answered, or the failure.
  mutating func handle(
    _ outcome: Result<MemberKey, JoinFailure>,
    of stream: StreamID,
    _ node: inout LocalNode
  ) {
    guard let index = checks.firstIndex(where: { $0.stream == stream }) else { return }
    let check = checks[index]
    checks[index].stream = nil
    switch outcome {
    case .success(check.key): break
    case .success, .failure(.refused):
      let roundTrip = max(node.clock.since(check.silentSince), node.roundTrip)
      checks[index].isPortGone = true
      checks[index].dueAt = check.silentSince.advanced(by: Self.ackTimeout(roundTrip: roundTrip))
    case .failure(.interrupted):
      // A dying process may close its listener last, which resets the connections in its backlog.
      let delay = TimeAmount.microseconds(500) * (1 << (2 * check.attemptCount - 2))
      checks[index].dueAt = node.clock.advanced(by: delay)
    case .failure: break
    }
  }

  /// Runs the attempts that are due, and returns the next outcome.
  mutating func next(trustingOthers: Bool, _ node: inout LocalNode) -> Outcome? {
    while let index = checks.firstIndex(where: { $0.dueAt <= node.clock }) {
      let check = checks[index]
      checks[index].dueAt = .never
      guard node.phase == .active, let slot = node.members.slot(of: check.key) else { continue }
      // A packet received since the ping may have been sent before the exit, so try again.
      checks[index].hasPassed =
        (check.isPortGone || trustingOthers && check.isCheckedByOthers && check.attemptCount == 0)
        && node.members.heardAt(slot) < check.silentSince
      if checks[index].hasPassed {
        guard check.markDueAt == .never else {
          (checks[index].markDueAt, checks[index].dueAt) = (.never, node.clock)
          return .mark(check.key, isChecked: true)
        }
        if check.isConfirmed { return .exited(slot: slot) }
        continue
      }
      guard check.attemptCount < Self.attemptLimit, node.pingWithStatus(slot) else { continue }
      let deadline = node.clock.advanced(by: node.responseTimeout)
      checks[index].stream = node.open(.ping, to: slot, for: .exitCheck, deadline: deadline)
      checks[index].attemptCount += 1
      checks[index].silentSince = node.clock
      checks[index].isPortGone = false
    }
    guard let index = checks.firstIndex(where: { $0.markDueAt <= node.clock }) else { return nil }
    checks[index].markDueAt = .never
    return .mark(checks[index].key, isChecked: false)
  }
}
