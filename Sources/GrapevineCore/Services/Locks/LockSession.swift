/// Queues this node's lock requests to one member, and paces and retries them in rounds.
///
/// The number of unanswered packets is limited to a window. When a round ends, unanswered requests
/// are sent again. `unasked`, `asked` and `refused` may list locks that no longer wait for the
/// member; the ``LockClaim`` is authoritative.
struct LockSession: Sendable {
  private struct Round: Sendable {
    var endsAt: Instant = .never
    var hasRequest: Bool = false
    var hasReply: Bool = false
  }

  var unasked = Queue<LockID>()
  var asked: [LockID] = []
  var refused: [LockID] = []
  /// The release notifications that haven't been sent to the member yet.
  var released = Queue<LockReply>()
  /// Whether ``LockSessions/active`` lists the member.
  fileprivate var isActive = false

  private var round: Round = Round()
  private var unansweredCount = 0
  /// The number of rounds in a row without a reply, until the requests that they lost are answered.
  private var missedRounds: Int = 0
  private var roundLength = TimeAmount.zero
  /// The time from which each round lasts twice as long as the previous one.
  private var backsOffAt = Instant.zero
  private var retriesRefusedAt = Instant.zero

  var roundEndsAt: Instant { round.endsAt }
  /// Whether each lock gets a packet of its own, because large ones may not get through.
  var isNarrow: Bool { missedRounds >= 3 }
  private var window: Int { isNarrow ? 64 : 4 }
  var hasCapacity: Bool { unansweredCount < window }
  var hasPacketsToSend: Bool { !released.isEmpty || hasCapacity && !unasked.isEmpty }

  /// Whether the queued requests exceed one packet, in which case retries could overload the
  /// member.
  private var isCongested: Bool { unasked.count > LockFormat.batchLimit }

  /// Resets the back-off for a new request, unless the session is congested.
  mutating func resetBackOff(_ node: inout LocalNode) {
    guard !isCongested else { return }
    roundLength = node.lockRoundLength
    backsOffAt = node.clock.advanced(by: 3 * node.directReplyTimeout)
    shortenRound(to: node.clock.advanced(by: roundLength))
  }

  mutating func shortenRound(to end: Instant) {
    if roundEndsAt != .never { round.endsAt = min(roundEndsAt, end) }
  }

  mutating func recordRequest(for locks: [LockID]) {
    asked += locks
    round.hasRequest = true
    unansweredCount += 1
  }

  mutating func recordReply() {
    unansweredCount = max(0, unansweredCount - 1)
    round.hasReply = true
  }

  /// Begins a round, unless one is in progress or no request is outstanding.
  mutating func beginRound(_ node: inout LocalNode) {
    let hasOutstanding = !asked.isEmpty || !refused.isEmpty || !hasCapacity || round.hasRequest
    guard roundEndsAt == .never, hasOutstanding else { return }
    roundLength = max(roundLength, node.lockRoundLength)
    round.endsAt = node.clock.advanced(by: roundLength)
  }

  /// Ends the round, and returns the locks whose requests must be sent again.
  mutating func endRound(_ node: inout LocalNode) -> (unanswered: [LockID], refused: [LockID]) {
    let unanswered = asked
    // Under load, replies are more likely late than lost, so reopen only part of the window.
    unansweredCount = isCongested ? max(0, min(window, unansweredCount) - window / 4) : 0
    let backsOff = isCongested ? !round.hasReply : node.clock >= backsOffAt
    if backsOff { roundLength = min(2 * roundLength, node.interval) }
    if round.hasRequest, !round.hasReply { missedRounds += 1 }
    if round.hasReply, !isNarrow || unasked.isEmpty { missedRounds = 0 }
    (asked, round) = ([], Round())
    guard node.clock >= retriesRefusedAt, !refused.isEmpty else { return (unanswered, []) }
    // Retry less often if many requests were refused. A holder sends a notification when it
    // releases a lock, so these retries matter only if that notification is lost.
    let rounds = refused.count / LockFormat.batchLimit
    retriesRefusedAt = node.clock.advanced(by: min(rounds * roundLength, node.interval))
    defer { refused = [] }
    return (unanswered, refused)
  }

  /// Discards all requests, and returns their locks.
  mutating func removeAll() -> [LockID] {
    var locks = asked + refused
    while let id = unasked.next() { locks.append(id) }
    let wasActive = exchange(&self, with: LockSession()).isActive
    isActive = wasActive
    return locks
  }
}

/// This node's lock sessions, one per member.
struct LockSessions: Sendable {
  private var byMember: [MemberKey: LockSession] = [:]
  /// The members whose sessions have pending work, in sending order.
  private(set) var active: [MemberKey] = []

  var isEmpty: Bool { byMember.isEmpty }

  subscript(member: MemberKey) -> LockSession {
    get { byMember[member] ?? LockSession() }
    _modify { yield &byMember[member, default: LockSession()] }
  }

  /// Modifies a member's session, and marks it as active.
  mutating func activate(_ member: MemberKey, _ body: (inout LockSession) -> Void) {
    func change(_ session: inout LockSession) -> Bool {
      body(&session)
      defer { session.isActive = true }
      return session.isActive
    }
    if !change(&self[member]) { active.append(member) }
  }

  /// Deactivates idle sessions, and moves the sessions with packets to send to the front.
  mutating func reorder() {
    var (sending, waiting): ([MemberKey], [MemberKey]) = ([], [])
    for member in active {
      if self[member].hasPacketsToSend {
        sending.append(member)
      } else if self[member].roundEndsAt != .never {
        waiting.append(member)
      } else {
        self[member].isActive = false
      }
    }
    active = sending + waiting
  }

  mutating func forget(_ member: MemberKey) {
    if byMember.removeValue(forKey: member)?.isActive == true { active.removeAll { $0 == member } }
    byMember.releaseSpareCapacity()
  }
}
