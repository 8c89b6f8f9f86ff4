/// This node's own checks of members whose process, as observers report, has ended.
///
/// Two observers must have seen their liveness connection end. The node then pings the member and
/// connects to it. The process is gone if the connection is refused or another instance answers,
/// and the member stays silent. In all other cases the suspicion takes its usual course.
struct ExitChecks: Sendable {
  private struct Check: Sendable {
    let key: MemberKey
    let firstWitness: MemberKey
    var isConfirmed = false
    var attemptCount = 0
    var askedAt = Instant.zero
    var stream: StreamID?
    /// Whether the last connection showed that the member no longer has its port.
    var isPortGone = false
    var dueAt = Instant.never
  }

  private var checks: [Check] = []

  /// The most members that are checked at a time.
  static let limit = 64
  /// The most connections to one member.
  static let attemptLimit = 4
  /// The least time for which a ping's answer is awaited.
  static let shortestSilence: UInt64 = 5_000_000

  var count: Int { checks.count }

  @inline(__always)
  var nextDue: Instant { checks.reduce(.never) { min($0, $1.dueAt) } }

  /// Records that an observer has seen a suspected member's connection end.
  ///
  /// `needsSecond` is false if no other observer exists. One mark is then enough.
  mutating func record(
    _ witness: MemberKey,
    against key: MemberKey,
    needsSecond: Bool,
    _ node: inout LocalNode
  ) {
    if checks.count < Self.limit, !checks.contains(where: { $0.key == key }) {
      checks.append(Check(key: key, firstWitness: witness))
    }
    for index in checks.indices where !checks[index].isConfirmed {
      guard !needsSecond || (checks[index].key == key && checks[index].firstWitness != witness)
      else { continue }
      checks[index].isConfirmed = true
      checks[index].dueAt = node.clock
    }
  }

  /// Ends the check of a member that is no longer suspected in the same incarnation.
  mutating func remove(_ key: MemberKey, _ node: inout LocalNode) {
    guard let index = checks.firstIndex(where: { $0.key == key }) else { return }
    if let stream = checks.remove(at: index).stream { node.streams.close(stream, .abort) }
  }

  /// Ends all checks: after a pause, answers may lie unread.
  mutating func removeAll(_ node: inout LocalNode) {
    while let check = checks.last { remove(check.key, &node) }
  }

  /// Handles the outcome of a check's connection: who answered, or why nobody did.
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
      let roundTrip = max(node.clock.since(check.askedAt), node.roundTrip)
      checks[index].isPortGone = true
      checks[index].dueAt = check.askedAt.advanced(by: max(2 * roundTrip, Self.shortestSilence))
    case .failure(.interrupted):
      // A dying process may close its listener last, which resets the connections that wait there.
      checks[index].dueAt = node.clock.advanced(by: 500_000 << UInt64(2 * check.attemptCount - 2))
    case .failure: break
    }
  }

  /// Makes the attempts that are due; returns the slot of the next member whose process is gone.
  mutating func nextGone(_ node: inout LocalNode) -> Int? {
    while let index = checks.firstIndex(where: { $0.dueAt <= node.clock }) {
      let check = checks[index]
      checks[index].dueAt = .never
      guard node.phase == .active, let slot = node.members.slot(of: check.key) else { continue }
      // A packet may have left before the process ended, so it calls for another attempt.
      if check.isPortGone, node.members.heardAt(slot) < check.askedAt { return slot }
      guard check.attemptCount < Self.attemptLimit, node.confront(slot) else { continue }
      let deadline = node.clock.advanced(by: node.patience)
      checks[index].stream = node.open(.ping, to: slot, for: .exitCheck, deadline: deadline)
      checks[index].attemptCount += 1
      checks[index].askedAt = node.clock
      checks[index].isPortGone = false
    }
    return nil
  }
}
