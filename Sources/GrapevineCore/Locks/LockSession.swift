/// The lock questions that a node has for one member, asked in rounds.
///
/// A round sends at most a window of packets ahead of their answers. When it ends, the unanswered
/// questions are asked again. The lists may name locks that no longer wait for the member; the
/// ``LockClaim`` decides.
struct LockSession: Sendable {
  var unasked = Queue<LockID>()
  var asked: [LockID] = []
  var refused: [LockID] = []
  /// Releases that the member is yet to be told of.
  var released = Queue<LockReply>()
  var dialect = LockDialect()
  /// Whether the member has suspected this node, and has answered no lock question since.
  var mayBeDeaf = false
  /// Until when the member counts as paused: its refutation has yet to reach the others.
  var sparedUntil = Instant.zero
  /// Whether ``LockSessions/active`` lists the member.
  fileprivate var isActive = false

  private(set) var roundEndsAt = Instant.never
  private var unansweredCount = 0
  private var hasAnswer = false
  /// The length of a round.
  private var pause: UInt64 = 0
  /// From this time on, each round is twice as long as the last.
  private var backsOffAt = Instant.zero
  private var retriesRefusedAt = Instant.zero

  /// The most unanswered packets.
  private var window: Int { dialect.asksSingly ? 64 : 4 }

  var hasRoom: Bool { unansweredCount < window }

  var hasPacketsToSend: Bool {
    !released.isEmpty || dialect.isGreetingDue || (hasRoom && !unasked.isEmpty)
  }

  /// Whether more questions wait than one packet takes, so that repeats could overload the member.
  private var isCongested: Bool { unasked.count > LockFormat.batchLimit }

  /// Shortens the rounds, because there is a new question.
  mutating func hurry(_ node: inout LocalNode) {
    guard !isCongested else { return }
    pause = node.lockRoundLength
    backsOffAt = node.clock.advanced(by: node.lockSilenceLimit)
    shortenRound(to: node.clock.advanced(by: pause))
  }

  mutating func shortenRound(to end: Instant) {
    if roundEndsAt != .never { roundEndsAt = min(roundEndsAt, end) }
  }

  mutating func recordQuestion() { unansweredCount += 1 }

  mutating func recordAnswer() {
    unansweredCount = max(0, unansweredCount - 1)
    hasAnswer = true
  }

  /// Begins a round, unless one is under way or no question is open.
  mutating func beginRound(_ node: inout LocalNode) {
    let isOpen = !asked.isEmpty || !refused.isEmpty || !hasRoom || dialect.hasAsked
    guard roundEndsAt == .never, isOpen else { return }
    pause = max(pause, node.lockRoundLength)
    roundEndsAt = node.clock.advanced(by: pause)
  }

  /// Ends the round; returns the questions to repeat.
  mutating func endRound(_ node: inout LocalNode) -> (unanswered: [LockID], refused: [LockID]) {
    let unanswered = asked
    // Under load, answers are more likely late than lost.
    unansweredCount = isCongested ? max(0, min(window, unansweredCount) - window / 4) : 0
    let backsOff = isCongested ? !hasAnswer : node.clock >= backsOffAt
    if backsOff { pause = min(2 * pause, node.interval) }
    (asked, hasAnswer, roundEndsAt) = ([], false, .never)
    dialect.endRound()
    guard node.clock >= retriesRefusedAt, !refused.isEmpty else { return (unanswered, []) }
    // A holder announces its releases, so long lists are repeated only in case that was lost.
    let rounds = UInt64(refused.count / LockFormat.batchLimit)
    retriesRefusedAt = node.clock.advanced(by: min(rounds * pause, node.interval))
    defer { refused = [] }
    return (unanswered, refused)
  }

  /// Forgets all questions; returns their locks.
  mutating func removeAll() -> [LockID] {
    var locks = asked + refused
    while let id = unasked.next() { locks.append(id) }
    self = LockSession(dialect: dialect.atRest, isActive: isActive)
    return locks
  }
}

extension LockSession {
  fileprivate init(dialect: LockDialect, isActive: Bool) {
    self.dialect = dialect
    self.isActive = isActive
  }
}

/// The lock sessions of a node with its members.
struct LockSessions: Sendable {
  private var byMember: [MemberKey: LockSession] = [:]
  /// The members whose sessions have work, in the order in which they get to send.
  private(set) var active: [MemberKey] = []

  var isEmpty: Bool { byMember.isEmpty }

  subscript(member: MemberKey) -> LockSession {
    get { byMember[member] ?? LockSession(dialect: LockDialect(), isActive: false) }
    _modify {
      yield &byMember[member, default: LockSession(dialect: LockDialect(), isActive: false)]
    }
  }

  /// Changes a session that has work afterwards.
  mutating func activate(_ member: MemberKey, _ body: (inout LockSession) -> Void) {
    func change(_ session: inout LockSession) -> Bool {
      body(&session)
      defer { session.isActive = true }
      return session.isActive
    }
    if !change(&self[member]) { active.append(member) }
  }

  /// Drops the sessions without work from the list, and lets those go first that still must send.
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
    guard byMember.removeValue(forKey: member)?.isActive == true else { return }
    active.removeAll { $0 == member }
  }
}
