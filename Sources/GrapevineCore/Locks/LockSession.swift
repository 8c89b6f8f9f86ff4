/// Queues this node's lock requests to one member, and paces and retries them in rounds.
///
/// The number of unanswered packets is limited to a window. When a round ends, unanswered requests
/// are sent again. `unasked`, `asked` and `refused` may list locks that no longer wait for the
/// member; the ``LockClaim`` is authoritative.
struct LockSession: Sendable {
  var unasked = Queue<LockID>()
  var asked: [LockID] = []
  var refused: [LockID] = []
  /// The release notifications that haven't been sent to the member yet.
  var released = Queue<LockReply>()
  var batchSupport = LockBatchSupport()
  /// Since when the member may be unable to hear this node.
  ///
  /// This is when it suspected this node; nil once it has replied to a lock request.
  var mayBeDeafSince: Instant?
  /// The time until which the member is treated as paused, so that its refutation can propagate.
  var presumedPausedUntil = Instant.zero
  /// Whether ``LockSessions/active`` lists the member.
  fileprivate var isActive = false

  private(set) var roundEndsAt = Instant.never
  private var unansweredCount = 0
  private var hasReply = false
  private var roundLength = TimeAmount.zero
  /// The time from which each round lasts twice as long as the previous one.
  private var backsOffAt = Instant.zero
  private var retriesRefusedAt = Instant.zero

  /// The maximum number of unanswered packets.
  private var window: Int { batchSupport.usesSingleRequests ? 64 : 4 }

  var hasCapacity: Bool { unansweredCount < window }

  var hasPacketsToSend: Bool {
    !released.isEmpty || batchSupport.isHandshakeDue || (hasCapacity && !unasked.isEmpty)
  }

  /// Whether the queued requests exceed one packet, in which case retries could overload the
  /// member.
  private var isCongested: Bool { unasked.count > LockFormat.batchLimit }

  /// Resets the back-off for a new request, unless the session is congested.
  mutating func resetBackOff(_ node: inout LocalNode) {
    guard !isCongested else { return }
    roundLength = node.lockRoundLength
    backsOffAt = node.clock.advanced(by: node.lockSilenceLimit)
    shortenRound(to: node.clock.advanced(by: roundLength))
  }

  mutating func shortenRound(to end: Instant) {
    if roundEndsAt != .never { roundEndsAt = min(roundEndsAt, end) }
  }

  mutating func recordRequest() { unansweredCount += 1 }

  mutating func recordReply() {
    unansweredCount = max(0, unansweredCount - 1)
    hasReply = true
  }

  /// Begins a round, unless one is in progress or no request is outstanding.
  mutating func beginRound(_ node: inout LocalNode) {
    let hasOutstanding =
      !asked.isEmpty || !refused.isEmpty || !hasCapacity || batchSupport.hasSentRequest
    guard roundEndsAt == .never, hasOutstanding else { return }
    roundLength = max(roundLength, node.lockRoundLength)
    roundEndsAt = node.clock.advanced(by: roundLength)
  }

  /// Ends the round, and returns the locks whose requests must be sent again.
  mutating func endRound(_ node: inout LocalNode) -> (unanswered: [LockID], refused: [LockID]) {
    let unanswered = asked
    // Under load, replies are more likely late than lost, so reopen only part of the window.
    unansweredCount = isCongested ? max(0, min(window, unansweredCount) - window / 4) : 0
    let backsOff = isCongested ? !hasReply : node.clock >= backsOffAt
    if backsOff { roundLength = min(2 * roundLength, node.interval) }
    (asked, hasReply, roundEndsAt) = ([], false, .never)
    batchSupport.endRound()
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
    self = LockSession(batchSupport: batchSupport.afterDeparture, isActive: isActive)
    return locks
  }
}

extension LockSession {
  fileprivate init(batchSupport: LockBatchSupport, isActive: Bool) {
    self.batchSupport = batchSupport
    self.isActive = isActive
  }
}

/// This node's lock sessions, one per member.
struct LockSessions: Sendable {
  private var byMember: [MemberKey: LockSession] = [:]
  /// The members whose sessions have pending work, in sending order.
  private(set) var active: [MemberKey] = []

  var isEmpty: Bool { byMember.isEmpty }

  subscript(member: MemberKey) -> LockSession {
    get { byMember[member] ?? LockSession(batchSupport: LockBatchSupport(), isActive: false) }
    _modify {
      yield &byMember[
        member,
        default: LockSession(batchSupport: LockBatchSupport(), isActive: false)
      ]
    }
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
