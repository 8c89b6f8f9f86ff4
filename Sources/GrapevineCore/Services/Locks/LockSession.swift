/// Queues this node's lock requests to one member, and paces and retries them in rounds.
///
/// The number of unanswered packets is limited to a window. When a round ends, unanswered requests
/// are sent again. `unasked`, `asked` and `refused` may list locks that no longer wait for the
/// member; the ``LockClaim`` is authoritative.
struct LockSession: Sendable {
  /// The exchange of batch headers, for which an empty batch is enough.
  struct Handshake: Sendable {
    /// The member's ``LockBatch/pauseLimit``, or nil until it has sent a batch.
    fileprivate(set) var pauseLimit: TimeAmount?
    /// Whether the member must be sent a batch, even if there are no lock requests for it.
    var isNeeded: Bool = false
    /// Whether this node still has to ask the member to reconfirm the locks that the member holds.
    var requestsConfirmation: Bool = false
  }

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
  var dialect: LockDialect = LockDialect()
  var handshake: Handshake = Handshake()
  /// Since when the member may be unable to hear this node.
  ///
  /// This is when it suspected this node; nil once it has replied to a lock request.
  var mayBeDeafSince: Instant?
  /// The time until which the member is treated as paused, so that its refutation can propagate.
  var presumedPausedUntil = Instant.zero
  /// Whether ``LockSessions/active`` lists the member.
  fileprivate var isActive = false

  private var round: Round = Round()
  private var unansweredCount = 0
  private var roundLength = TimeAmount.zero
  /// The time from which each round lasts twice as long as the previous one.
  private var backsOffAt = Instant.zero
  private var retriesRefusedAt = Instant.zero

  var roundEndsAt: Instant { round.endsAt }
  /// Whether the node has sent a request in the current round.
  var hasSentRequest: Bool { round.hasRequest }
  var hasCapacity: Bool { unansweredCount < dialect.window }

  var isHandshakeDue: Bool {
    (handshake.isNeeded || handshake.requestsConfirmation) && !round.hasRequest
  }

  var hasPacketsToSend: Bool {
    !released.isEmpty || isHandshakeDue || (hasCapacity && !unasked.isEmpty)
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
    if roundEndsAt != .never { round.endsAt = min(roundEndsAt, end) }
  }

  /// Records a packet with requests for `locks`; a handshake has none.
  mutating func recordRequest(for locks: [LockID]) {
    asked += locks
    round.hasRequest = true
    if !locks.isEmpty { unansweredCount += 1 }
  }

  mutating func record(_ batch: LockBatch<LockRequest>) {
    dialect.recordBatchRequest()
    handshake.pauseLimit = .milliseconds(batch.pauseLimit)
  }

  mutating func record(_ batch: LockBatch<LockReply>) {
    dialect.recordBatchReply()
    (handshake.pauseLimit, handshake.isNeeded) = (.milliseconds(batch.pauseLimit), false)
    if batch.requestsConfirmation { handshake.requestsConfirmation = false }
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
    let (unanswered, window) = (asked, dialect.window)
    // Under load, replies are more likely late than lost, so reopen only part of the window.
    unansweredCount = isCongested ? max(0, min(window, unansweredCount) - window / 4) : 0
    let backsOff = isCongested ? !round.hasReply : node.clock >= backsOffAt
    if backsOff { roundLength = min(2 * roundLength, node.interval) }
    dialect.endRound(hadRequests: round.hasRequest)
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
    let old = exchange(&self, with: LockSession())
    (dialect, isActive) = (old.dialect, old.isActive)
    handshake.pauseLimit = old.handshake.pauseLimit
    dialect.handleDeparture()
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
