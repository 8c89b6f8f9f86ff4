/// Detects crashed members from missing heartbeats and unanswered probes.
///
/// Each member sends heartbeats to a few observers, round robin. An observer pings and then probes
/// a member that is silent for longer than its ``HeartbeatSchedule`` predicts (`+Probes`). If the
/// probe fails, the observer suspects the member (`+Suspicion`). Every node then declares the
/// member down unless it refutes the suspicion (`+Down`).
///
/// `+Exits` is the fast path for a process that exits while its host keeps running.
///
/// `+Observers` assigns observers, and `+Relays` chooses relays for indirect probes. `+Refutation`
/// handles suspicions of this node itself.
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
  /// When the last packet from any member arrived.
  var heardAnyAt: Instant
  /// When a probed member last answered over a stream; nil if none has.
  var streamAnswerAt: Instant?
  /// The time until which suspicions are deferred because all peers are silent; nil while packets
  /// arrive.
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

  /// Estimates the network's health from missed heartbeats and open suspicions.
  func outlook(_ members: MemberTable) -> Outlook {
    var missed = 0
    var seen = 0
    for observation in observations {
      missed += observation.rhythm.window.missedCount
      seen += observation.rhythm.window.count
    }
    return Outlook(lossAt: lossAt(members), missed: missed, seen: seen)
  }

  /// Returns when the current mass failure began, or nil if there is none.
  ///
  /// A mass failure means that at least four members, and at least one in 64 live members, are
  /// suspected.
  func lossAt(_ members: MemberTable) -> Instant? {
    suspicions.count >= max(4, members.liveCount / 64) ? suspicions.first : nil
  }

  /// Returns the time since which a member must have been heard to count as recently heard.
  ///
  /// This is two intervals ago, or the start of the mass failure if there is one.
  func recently(_ node: LocalNode) -> Instant {
    lossAt(node.members)
      ?? Instant(nanoseconds: node.clock.since(Instant(nanoseconds: 2 * node.interval)))
  }

  /// Returns how long a suspect has to refute the suspicion, in nanoseconds.
  static func grace(_ node: LocalNode) -> UInt64 {
    max(
      node.interval.multipliedClamping(node.configuration.suspicionGrace),
      2 * node.patience
    )
  }

  /// Drops the suspicion and the observation of a removed member.
  mutating func forget(_ key: MemberKey, _ node: inout LocalNode) {
    endSuspicion(of: key, &node)
    if let index = observations.index(of: key) { observations.remove(at: index) }
  }
}

// MARK: - Findings

extension FailureDetector {
  /// A result of failure detection that the engine must act on.
  enum Finding: Sendable {
    /// This node must push the member's status, because it suspects the member or announces it as
    /// down.
    case update(MemberKey)
    /// This node declared a member down, and doesn't need to push that.
    case known
    /// The member in the given slot was reported down, and did not refute the report in time.
    case report(Section.Claim, Int)
  }

  /// The cursor of one pass over all due observations and suspicions.
  struct Pass: Sendable {
    var observed: Range<Int>
    var judged = 0
    var hasJudged = false
    /// The cached result of `lastHeardFromHealthyPeer`; nil until it is computed.
    var witnessed: Instant??
  }

  mutating func beginPass() -> Pass { Pass(observed: observations.indices) }

  /// Continues the pass until the next finding; returns nil when the pass is complete.
  mutating func next(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    if let slot = exits.nextGone(&node) {
      // Every node runs its own exit check, so no push is needed.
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
  /// Returns the product, or `UInt64.max` on overflow.
  func multipliedClamping(_ factor: Int) -> UInt64 {
    let (product, overflow) = multipliedReportingOverflow(by: UInt64(factor))
    return overflow ? .max : product
  }
}
