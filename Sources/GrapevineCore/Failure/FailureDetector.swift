/// Finds out which members have crashed, by their silence.
///
/// The life of a crash, from top to bottom: a few observers hear each member in turn; one that is
/// silent for longer than its ``Rhythm`` explains is pinged, then probed, by its observers and by
/// others that they ask; one that answers no probe is suspected, and declared down unless it
/// refutes that. Who observes whom is in `+Observers`, who is asked in `+Relays`, and what this
/// node does when it is suspected itself in `+Refutation`.
struct FailureDetector: Sendable {
  /// The members that this node observes, sorted by key.
  var observations: [Observation] = []
  var rings = RingCache()

  private(set) var suspicions = SuspicionList()
  private(set) var challenges = Challenges()

  var health: LocalHealth
  var damping: FlapDamping
  /// When a packet of anyone came last.
  private(set) var heardAnyAt: Instant
  /// When a silent member has last answered by stream; nil if none has.
  private var streamAnswerAt: Instant?
  /// Until when suspicions are put off for the silence of everyone; nil while someone is heard.
  private var silenceExcusedUntil: Instant?

  init(_ node: LocalNode) {
    health = LocalHealth(limit: node.configuration.healthLimit)
    damping = FlapDamping(interval: node.interval)
    heardAnyAt = node.clock
  }

  @inline(__always)
  var nextDue: Instant {
    var deadline = min(rings.dueAt, damping.dueAt)
    guard !PlantedFault.sleepLate.isPlanted else { return deadline }
    for observation in observations { deadline = min(deadline, observation.dueAt) }
    return min(deadline, suspicions.dueAt, suspicions.askAt, challenges.nextDue)
  }

  /// What the silence of members says about the network.
  func outlook(_ members: MemberTable) -> Outlook {
    var missed = 0
    var seen = 0
    for observation in observations {
      missed += observation.rhythm.window.missedCount
      seen += observation.rhythm.window.count
    }
    return Outlook(lossAt: lossAt(members), missed: missed, seen: seen)
  }

  /// See ``Outlook/lossAt``: many are being lost where at least four members are suspected, and at
  /// least one in 64 of those that live.
  func lossAt(_ members: MemberTable) -> Instant? {
    suspicions.count >= max(4, members.liveCount / 64) ? suspicions.first : nil
  }

  /// Since when one must have been heard of to count as live: for two intervals, or since many were
  /// first seen to be lost.
  func recently(_ node: LocalNode) -> Instant {
    lossAt(node.members)
      ?? Instant(nanoseconds: node.clock.since(Instant(nanoseconds: 2 * node.interval)))
  }

  /// How long a suspected member has to refute that.
  static func grace(_ node: LocalNode) -> UInt64 {
    max(
      node.interval.multipliedClamping(node.configuration.suspicionGrace),
      2 * node.patience
    )
  }

  /// A member is none any more: nobody suspects or observes it.
  mutating func forget(_ key: MemberKey) {
    suspicions.remove(key)
    if let index = observations.index(of: key) { observations.remove(at: index) }
  }
}

// MARK: - What is found out

extension FailureDetector {
  /// Something that others are to hear of.
  enum Finding: Sendable {
    /// This node suspects a member, or is the one to tell that it is down.
    case update(MemberKey)
    /// A member is down, as others find out by themselves.
    case known
    /// Somebody reports that the member in a slot is down, and it has not refuted that.
    case report(Section.Claim, Int)
  }

  /// A pass over all that is due.
  struct Pass: Sendable {
    fileprivate var observed: Range<Int>
    fileprivate var judged = 0
    fileprivate var hasJudged = false
    /// When one of those who could confirm a suspicion was heard of last, once that was looked up.
    fileprivate var witnessed: Instant??
  }

  mutating func beginPass() -> Pass { Pass(observed: observations.indices) }

  /// Goes on with what is due, up to the next finding.
  mutating func next(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    while let index = pass.observed.popFirst() {
      if let suspected = lookInto(index, &node) { return .update(suspected) }
    }
    if !pass.hasJudged {
      if let down = judgeNext(&pass, &node) { return down }
      pass.hasJudged = true
      askSuspected(&node)
    }
    return challenges.nextUnrefuted(&node).map { .report($0.claim, $0.slot) }
  }
}

// MARK: - Silence

extension FailureDetector {
  /// Notes a packet of a member itself.
  mutating func noteHeard(
    _ key: MemberKey,
    isScheduled: Bool = false,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: key) else { return }
    heardAnyAt = node.clock
    silenceExcusedUntil = nil
    node.members.noteHeard(slot, at: node.clock)
    guard let index = observations.index(of: key) else { return }
    if isScheduled {
      observations[index].rhythm.noteArrival(at: node.clock)
      observations[index].hasToldStreamOnly = false
    }
    noteLife(index, &node)
  }

  /// Notes that an observed member lives, however that was found out.
  mutating func noteLife(_ index: Int, _ node: inout LocalNode) {
    observations[index].heardAt = node.clock
    observations[index].isInherited = false
    observations[index].verification = nil
    if observations[index].isSuspected { return }
    guard !observations[index].isSample else {
      observations[index].dueAt = .never
      return
    }
    let caution =
      node.clock < observations[index].cautionEndsAt ? observations[index].caution : 1
    let phi = node.configuration.suspicionThreshold * health.multiplier * caution
    let deadlines = observations[index].rhythm.deadlines(heardAt: node.clock, phi: phi)
    observations[index].dueAt = deadlines.ping
    observations[index].probeAt = deadlines.probe
  }

  /// The process was not run, or had more to do than time: what it takes for silence was its own.
  mutating func notePause(
    lateness: UInt64,
    since before: Instant,
    _ node: inout LocalNode
  ) {
    health.notePause(interval: node.interval, now: node.clock)
    guard lateness >= node.interval else { return }
    node.metrics.pauses += 1
    node.tell(.wasPaused(.nanoseconds(Int64(clamping: lateness))))
    heardAnyAt = node.clock
    // From the last time that it surely ran; what was open then goes on as if no time had passed.
    let length = node.clock.since(before)
    node.members.shiftHeard(by: length)
    for index in observations.indices {
      observations[index].rhythm.skipGap()
      noteLife(index, &node)
    }
    suspicions.shift(by: length)
    challenges.shift(by: length)
  }

  /// The others have declared this node down: it was cut off, and what it took for their silence is
  /// as old as that; so they get the time to be heard anew before it judges.
  mutating func distrustSilence(_ node: inout LocalNode) {
    for index in observations.indices { noteLife(index, &node) }
    for index in suspicions.indices {
      suspicions[index].restart(at: node.clock, askAt: Self.timeToAsk(node))
      suspicions[index].dueAt = node.clock.advanced(by: Self.grace(node))
    }
    suspicions.findNextDue()
  }

  // MARK: Probes

  /// Probes an observed member that has been silent for long, and suspects it if it answered no
  /// probe; returns it if others are to be told.
  private mutating func lookInto(_ index: Int, _ node: inout LocalNode) -> MemberKey? {
    guard observations[index].dueAt <= node.clock else { return nil }
    guard node.phase == .active, !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else {
      observations[index].verification = nil
      observations[index].dueAt = .never
      return nil
    }
    guard !PlantedFault.accuseUnasked.isPlanted else { return suspect(index, slot, &node) }
    guard let verification = observations[index].verification else {
      if node.clock < observations[index].probeAt {
        pingOverdue(index, slot, &node)
      } else {
        beginProbing(index, slot, &node)
      }
      return nil
    }
    guard verification.round > 1 else {
      probeAgain(index, slot, verification, &node)
      return nil
    }
    guard node.members.status(slot).suspectedBy.count < 2 else {
      // Two are enough; what comes of it is seen soon.
      observations[index].verification = nil
      observations[index].dueAt = node.clock.advanced(by: Self.grace(node))
      return nil
    }
    let allowedAt = suspicionAllowedAt(verification, observations[index], &node)
    guard node.clock >= allowedAt else {
      observations[index].dueAt = allowedAt
      return nil
    }
    return suspect(index, slot, &node)
  }

  /// Pings a member whose heartbeat is overdue; any packet of it is an answer.
  private mutating func pingOverdue(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    node.ping(slot, node.takeSequence())
    let next = node.clock.advanced(by: node.patience / 2)
    observations[index].dueAt = min(next, observations[index].probeAt)
  }

  /// Says whether so many members are being probed; looks no further than it takes to tell.
  func isProbing(_ count: Int) -> Bool {
    var missing = count
    for observation in observations where observation.verification != nil {
      missing -= 1
      if missing <= 0 { return true }
    }
    return false
  }

  private mutating func beginProbing(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    guard !isProbing(node.configuration.verificationLimit) else {
      observations[index].dueAt = node.clock.advanced(by: node.interval / 4)
      return
    }
    let first = Observation.Verification(
      sequence: node.takeSequence(),
      startedAt: node.clock,
      isInherited: observations[index].isInherited
    )
    guard probe(index, slot, first, &node) else { return }
    if !observations[index].isSample { node.metrics.suspicions += 1 }
    observations[index].dueAt = node.clock.advanced(by: node.patience / 2)
    guard !observations[index].isInherited else { return }
    probeByStream(index, slot, &node)
    if observations[index].rhythm.isInTurn { pingWitness(besides: slot, &node) }
  }

  /// Finds out whether this node hears anyone at all: where members are heard in turn, two
  /// intervals without a packet don't tell.
  private func pingWitness(besides slot: Int, _ node: inout LocalNode) {
    guard node.clock.since(heardAnyAt) >= node.interval / 2, !isProbing(2),
      let witness = node.members.lastHeard(since: .zero).last(where: { $0 != slot })
    else { return }
    node.ping(witness, node.takeSequence())
  }

  private mutating func probeAgain(
    _ index: Int,
    _ slot: Int,
    _ first: Observation.Verification,
    _ node: inout LocalNode
  ) {
    var second = first
    second.round = 2
    guard probe(index, slot, second, &node) else { return }
    observations[index].dueAt = max(
      first.startedAt.advanced(by: node.patience),
      node.clock.advanced(by: 1)
    )
    if first.isInherited { probeByStream(index, slot, &node) }
    if lossAt(node.members) != nil { rings.noteLoss(node) }
  }

  private mutating func probeByStream(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    guard let stream = node.pingByStream(slot) else { return }
    observations[index].verification?.stream = stream
  }

  /// Pings a silent member, and asks others to ping it; where no packet can be queued, says no, and
  /// the member is probed a moment later: what was never sent is not to be answered.
  private mutating func probe(
    _ index: Int,
    _ slot: Int,
    _ verification: Observation.Verification,
    _ node: inout LocalNode
  ) -> Bool {
    guard node.ping(slot, verification.sequence) else {
      observations[index].dueAt = node.clock.advanced(by: node.interval / 4)
      return false
    }
    observations[index].verification = verification
    for relay in relays(for: observations[index], &node) {
      node.requestPing(of: observations[index].key, by: relay, verification.sequence)
    }
    return true
  }

  // MARK: Answers

  /// Takes an answer to a probe, from the member itself or from one that has reached it.
  mutating func take(_ ack: Ping, from peer: MemberKey, _ node: inout LocalNode) {
    guard let index = observations.index(of: ack.target),
      let verification = observations[index].verification,
      verification.sequence == ack.sequence
    else { return }
    if peer == ack.target {
      if verification.round == 1 {
        let elapsed = node.clock.since(verification.startedAt)
        node.noteRoundTrip(elapsed)
        if let slot = node.members.slot(of: peer) {
          node.members.noteRoundTrip(slot, nanoseconds: elapsed)
        }
      }
      observations[index].relay = nil
    } else {
      node.metrics.relayAnswers += 1
      observations[index].relay = peer
    }
    noteLife(index, &node)
  }

  /// Takes an answer by stream; says whether the two are to compare all that they hold by stream,
  /// too: no heartbeat tells whether the member has updates, or misses some.
  mutating func takeAnswer(
    by stream: StreamID,
    of peer: MemberKey,
    _ node: inout LocalNode
  ) -> Bool {
    guard let index = observations.firstIndex(where: { $0.verification?.stream == stream }),
      observations[index].key == peer
    else { return false }
    node.metrics.streamAnswers += 1
    streamAnswerAt = node.clock
    // It lives, and could judge others: who hears it is not the last one.
    noteHeard(peer, &node)
    // Its observers see to it; not each who probes a random member.
    guard !observations[index].isSample, let slot = node.members.slot(of: peer) else {
      return false
    }
    if !observations[index].hasToldStreamOnly {
      node.tell(.answersByStreamOnly(node.members.id(inSlot: slot)))
    }
    observations[index].hasToldStreamOnly = true
    return true
  }
}

// MARK: - Suspicion

extension FailureDetector {
  /// The intervals for which a member that answered by stream alone is kept in mind.
  private static let streamMemory: UInt64 = 60

  /// When this node may suspect a member: not while it runs late, and later when it hears nobody.
  ///
  /// From the third place on an observer waits a moment: the first two are enough.
  private mutating func suspicionAllowedAt(
    _ verification: Observation.Verification,
    _ observation: Observation,
    _ node: inout LocalNode
  ) -> Instant {
    guard node.clock >= health.calmAt else { return health.calmAt }
    let suspectsAt = suspectsAt(node)
    guard node.clock >= suspectsAt else { return suspectsAt }
    if node.clock.since(heardAnyAt) >= 2 * node.interval {
      // The same time for all of them: it is one silence.
      let excusedUntil = silenceExcusedUntil ?? node.clock.advanced(by: 2 * node.interval)
      silenceExcusedUntil = excusedUntil
      guard node.clock >= excusedUntil else { return excusedUntil }
    }
    let turn = observation.rank < 2 ? 0 : node.interval / 8
    var allowedAt = max(node.clock, verification.startedAt.advanced(by: node.patience + turn))
    if !verification.isInherited {
      // One that was alerted waits until it has missed a heartbeat itself.
      allowedAt = max(allowedAt, observation.rhythm.overdueAt(heardAt: observation.heardAt))
    }
    // Where packets have failed to reach a member that lives, the stream's answer is waited for.
    guard let streamAnswerAt,
      node.clock.since(streamAnswerAt) < Self.streamMemory * node.interval,
      let session = verification.stream.flatMap({ node.streams.find($0) })
    else { return allowedAt }
    return max(allowedAt, session.deadline)
  }

  /// Suspects an observed member; returns it if that is new.
  private mutating func suspect(_ index: Int, _ slot: Int, _ node: inout LocalNode) -> MemberKey? {
    let key = observations[index].key
    let own = node.key
    let before = node.members.status(slot)
    observations[index].verification = nil
    observations[index].isSuspected = true
    observations[index].dueAt = .never
    node.metrics.accusationsOut += 1
    damping.suspectsAt = node.clock.advanced(
      by: UInt64(FlapDamping.suspicionPause) * node.interval
    )
    node.members.update(slot) { $0.status.suspect(by: own) }
    node.confront(slot)
    guard node.members.status(slot) != before else { return nil }
    note(slot, before: before, &node)
    return key
  }

  /// See ``Quirks``.
  mutating func suspectForNoReason(_ node: inout LocalNode) -> MemberKey? {
    guard !observations.isEmpty, node.quirks.act(at: .hastyAccusation) else { return nil }
    let index = node.random.index(observations.count)
    guard !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else { return nil }
    return suspect(index, slot, &node)
  }

  /// Keeps suspicions, rings and observation in step with a status that has changed, or is that of
  /// a newcomer.
  mutating func note(_ slot: Int, before: MemberStatus?, _ node: inout LocalNode) {
    guard before != nil || node.members.isSuspected(slot) else { return }
    let key = node.members.key(inSlot: slot)
    let after = node.members.status(slot)
    let isLive = after.verdict == .alive
    if isLive, !after.suspectedBy.isEmpty {
      noteSuspicion(of: key, after, &node)
    } else {
      suspicions.remove(key)
    }
    guard let before else { return }
    if node.outbox.reportsDetails { node.tellSuspicion(of: slot, before: before) }
    if after.incarnation > before.incarnation {
      challenges.noteIncarnation(after.incarnation, of: key, &node)
    }
    let wasOnRings = before.verdict == .alive && before.suspectedBy.isEmpty
    let isOnRings = isLive && after.suspectedBy.isEmpty
    if wasOnRings != isOnRings || (before.verdict == .alive) != isLive {
      noteRingChange(by: key, isLoss: wasOnRings, &node)
    }
    guard let index = observations.index(of: key) else { return }
    if after.incarnation > before.incarnation { noteRefutation(index, &node) }
  }

  private mutating func noteSuspicion(
    of key: MemberKey,
    _ status: MemberStatus,
    _ node: inout LocalNode
  ) {
    let index: Int
    if let known = suspicions.index(of: key),
      suspicions[known].incarnation == status.incarnation
    {
      index = known
    } else {
      suspicions.remove(key)
      index = suspicions.append(
        Suspicion(
          key: key,
          incarnation: status.incarnation,
          firstAt: node.clock,
          dueAt: .never,
          askAt: Self.timeToAsk(node)
        )
      )
    }
    if status.suspectedBy.count > 1, suspicions[index].secondAt == nil {
      suspicions[index].secondAt = node.clock
      suspicions[index].askAt = min(suspicions[index].askAt, Self.timeToAsk(node))
    }
    suspicions[index].dueAt = Self.timeToJudge(
      max(suspicions[index].since.advanced(by: Self.grace(node)), node.clock.advanced(by: 1)),
      node
    )
  }

  /// An observed member has refuted: if this node suspected it, it is slower to do so again.
  private mutating func noteRefutation(_ index: Int, _ node: inout LocalNode) {
    if observations[index].isSuspected {
      let former =
        node.clock < observations[index].cautionEndsAt ? observations[index].caution : 1
      observations[index].caution = min(2 * former, Observation.cautionLimit)
      observations[index].cautionEndsAt = node.clock.advanced(
        by: node.interval.multipliedClamping(node.configuration.cautionSpan)
      )
    }
    observations[index].isSuspected = false
    noteLife(index, &node)
  }

  /// Tells suspected members what is held of them: one that lives answers with its refutation.
  ///
  /// That is pushed to all, too, but a push may be lost, and the member may not even have heard
  /// that it is suspected. So each node asks for itself.
  private mutating func askSuspected(_ node: inout LocalNode) {
    guard suspicions.askAt <= node.clock else { return }
    let nextStep = Self.timeToJudge(node.clock.advanced(by: 1), node)
    let turns = suspicions.takeTurns(now: node.clock, othersAt: nextStep) {
      Self.timeToAsk(after: node.clock.since($0.since), node)
    }
    guard node.phase == .active else { return }
    for index in turns {
      guard let slot = node.members.slot(of: suspicions[index].key), node.confront(slot) else {
        continue
      }
      if suspicions[index].askedAt == nil { suspicions[index].askedAt = node.clock }
    }
  }

  /// When a member is asked next whose grace began `age` ago: three times within the grace, the
  /// first when a pushed refutation would have come, and ever less often after it.
  private static func timeToAsk(after age: UInt64 = 0, _ node: LocalNode) -> Instant {
    let pause = grace(node) / 4
    return timeToJudge(node.clock.advanced(by: age < 3 * pause ? pause : age), node)
  }
}

// MARK: - Down

extension FailureDetector {
  /// Declares the next suspected member down that has had its time to refute; nil if there is none.
  private mutating func judgeNext(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    guard suspicions.dueAt <= node.clock else { return nil }
    while pass.judged < suspicions.count {
      let suspicion = suspicions[pass.judged]
      guard suspicion.dueAt <= node.clock else {
        pass.judged += 1
        continue
      }
      if let slot = node.members.slot(of: suspicion.key),
        isDown(pass.judged, slot, &pass.witnessed, &node)
      {
        // The last suspicion takes the place of this one, and is looked at next.
        return declareDown(slot, &node)
      }
      pass.judged += 1
    }
    suspicions.findNextDue()
    return nil
  }

  /// When one of those who could confirm a suspicion was heard of last: a member that lives and
  /// that nobody suspects; nil if there is none.
  private static func lastSignOfOthers(_ node: LocalNode) -> Instant? {
    let heard = node.members.lastHeard(since: .zero).last { !node.members.isSuspected($0) }
    if let heard { return node.members.heardAt(heard) }
    var last: Instant?
    for slot in 0..<node.members.count
    where node.members.isLive(slot) && !node.members.isSuspected(slot) {
      guard slot != node.slot else { continue }
      last = max(last ?? .zero, node.members.heardAt(slot))
    }
    return last
  }

  /// Says whether a suspected member is down; else when to look again.
  private mutating func isDown(
    _ index: Int,
    _ slot: Int,
    _ witnessed: inout Instant??,
    _ node: inout LocalNode
  ) -> Bool {
    let suspicion = suspicions[index]
    guard !PlantedFault.believeOneAccuser.isPlanted else { return true }
    let grace = Self.grace(node)
    let hasTwo = suspicion.secondAt.map { node.clock.since($0) >= grace } ?? false
    let lonely = node.interval.multipliedClamping(node.configuration.loneAccuserGrace)
    let hasStoodLong = node.clock.since(suspicion.firstAt) >= max(lonely, grace)
    suspicions[index].dueAt = Self.timeToJudge(node.clock.advanced(by: node.interval), node)
    // No push brings a refutation to one that has left.
    guard node.phase == .active else { return false }
    let heardAt = node.members.heardAt(slot)
    if heardAt > suspicion.since {
      // It lives, and has not heard what is said of it. If it falls silent now, that counts anew.
      suspicions[index].restart(at: heardAt, askAt: Self.timeToAsk(node))
      return false
    }
    guard !PlantedFault.neverJudge.isPlanted else { return false }
    guard suspicions.unanswered(index, now: node.clock) >= grace / 4 else {
      // This node ran late, or had many to ask.
      suspicions[index].dueAt = Self.timeToAsk(node)
      return false
    }
    if !hasTwo, hasStoodLong { node.metrics.loneVerdicts += 1 }
    if hasTwo || hasStoodLong { return true }
    // Nobody is left who could confirm the suspicion if none was heard of since shortly before.
    let shortlyBefore = Instant(
      nanoseconds: suspicion.firstAt.since(Instant(nanoseconds: 2 * node.interval))
    )
    guard node.clock.since(suspicion.firstAt) >= grace else { return false }
    let witnessedAt = witnessed ?? Self.lastSignOfOthers(node)
    witnessed = .some(witnessedAt)
    return witnessedAt.map { $0 < shortlyBefore } ?? true
  }

  /// The next moment from `time` on at which suspicions are judged.
  ///
  /// It is one in 16 in an interval, and the same for all: so that a pass over all suspicions and
  /// members is made as often at most, however many come one after the other.
  private static func timeToJudge(_ time: Instant, _ node: LocalNode) -> Instant {
    let step = max(node.interval / 16, 1)
    return time.advanced(by: (step - time.nanoseconds % step) % step)
  }

  private mutating func declareDown(_ slot: Int, _ node: inout LocalNode) -> Finding {
    let before = node.members.status(slot)
    let now = PastInstant(node.clock)
    node.members.update(slot) {
      $0.status.verdict = .down
      $0.verdictSince = now
    }
    node.metrics.verdictsOut += 1
    node.tell(.member(.down(node.members.id(inSlot: slot))))
    note(slot, before: before, &node)
    // All who know of the suspicion conclude the same, and the first suspecting observer tells the
    // others.
    let speaker = before.suspectedBy.first { key in
      guard let slot = node.members.slot(of: key) else { return false }
      return key == node.key || (node.members.isLive(slot) && !node.members.isSuspected(slot))
    }
    return speaker == node.key ? .update(node.members.key(inSlot: slot)) : .known
  }

  // MARK: Reports from elsewhere

  /// Puts a doubtful report that a member is down to that member first; returns whether that is
  /// new, or nil if there is no doubt.
  mutating func challenge(
    _ claim: Section.Claim,
    _ slot: Int,
    isPushed: Bool,
    _ node: inout LocalNode
  ) -> Bool? {
    let isDoubtful =
      isDoubtful(claim, slot, &node) || (isPushed && isDoubtedForNoReason(claim, slot, &node))
    return isDoubtful ? challenges.begin(claim, slot, grace: Self.grace(node), &node) : nil
  }

  /// Says whether there is doubt about a report: its member is held alive here, and nothing here
  /// speaks for its being down.
  ///
  /// A member is suspected before it is declared down, and this node hears of that and gives the
  /// member the time to refute. A report that comes out of nothing, as of who can be heard but does
  /// not hear, or of a forger, makes nobody down who answers.
  private func isDoubtful(
    _ claim: Section.Claim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    let status = node.members.status(slot)
    guard claim.status.verdict == .down, status.verdict == .alive,
      claim.status.incarnation >= status.incarnation
    else { return false }
    guard claim.status.incarnation == status.incarnation,
      let index = suspicions.index(of: node.members.key(inSlot: slot))
    else { return true }
    // One that was asked a moment ago may be about to refute it.
    return node.members.heardAt(slot) > suspicions[index].firstAt
      || suspicions.unanswered(index, now: node.clock) < Self.grace(node) / 2
  }

  /// See ``Quirks``.
  private func isDoubtedForNoReason(
    _ claim: Section.Claim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    claim.status.verdict == .down && node.members.isLive(slot)
      && claim.status.incarnation >= node.members.status(slot).incarnation
      && node.quirks.act(at: .doubtedVerdict)
  }
}

extension UInt64 {
  /// The product, or the maximum where that can't be said.
  func multipliedClamping(_ factor: Int) -> UInt64 {
    let (product, overflow) = multipliedReportingOverflow(by: UInt64(factor))
    return overflow ? .max : product
  }
}
