/// Finds out which members have crashed, by their silence.
///
/// A few observers hear each member in turn. They ping and then probe a member that is silent for
/// longer than its ``Rhythm`` explains (`+Probes`). If it answers no probe, they suspect it
/// (`+Suspicion`), and each node declares it down unless it refutes that (`+Down`).
///
/// `+Exits` is the fast way, for a process that has ended on a running host.
///
/// `+Observers` computes who observes whom, and `+Relays` who is asked for indirect probes.
/// `+Refutation` has what this node does when it is suspected itself.
struct FailureDetector: Sendable {
  /// The members that this node observes, sorted by key.
  var observations: [Observation] = []
  var rings = RingCache()

  var suspicions = SuspicionList()
  var challenges = Challenges()
  var exits = ExitChecks()
  var timedPing = TimedPing()

  var health: LocalHealth
  var damping: FlapDamping
  /// When a packet of anyone came last.
  var heardAnyAt: Instant
  /// When a silent member has last answered by stream; nil if none has.
  var streamAnswerAt: Instant?
  /// Until when suspicions are put off for the silence of everyone; nil while someone is heard.
  var silenceExcusedUntil: Instant?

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
    return min(deadline, suspicions.dueAt, suspicions.askAt, min(challenges.nextDue, exits.nextDue))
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
  mutating func forget(_ key: MemberKey, _ node: inout LocalNode) {
    endSuspicion(of: key, &node)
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
    var observed: Range<Int>
    var judged = 0
    var hasJudged = false
    /// When one of those who could confirm a suspicion was heard of last, once that was looked up.
    var witnessed: Instant??
  }

  mutating func beginPass() -> Pass { Pass(observed: observations.indices) }

  /// Goes on with what is due, up to the next finding.
  mutating func next(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    if let slot = exits.nextGone(&node) {
      // Each node checks for itself, so none needs to be told.
      declareDown(slot, by: .exit, &node)
      return .known
    }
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

extension UInt64 {
  /// The product, or the maximum where that can't be said.
  func multipliedClamping(_ factor: Int) -> UInt64 {
    let (product, overflow) = multipliedReportingOverflow(by: UInt64(factor))
    return overflow ? .max : product
  }
}
