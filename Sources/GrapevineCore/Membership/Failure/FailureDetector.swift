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
  var rings = ObserverRingCache()

  var suspicions = SuspicionList()
  var challenges = Challenges()
  var exits = ExitChecks()
  var comebacks: Comebacks = Comebacks()
  var timedPing = TimedPing()
  var sample: Sample?

  var health: LocalHealth
  var muteCheck: MuteCheck = MuteCheck()
  /// When the last packet from any member arrived.
  var lastPacketAt: Instant
  /// When a probed member last answered over a stream; nil if none has.
  var streamAnswerAt: Instant?
  /// The time until which suspicions are deferred because all peers are silent; nil while packets
  /// arrive.
  var suspicionsDeferredUntil: Instant?

  init(_ node: LocalNode) {
    health = LocalHealth(limit: node.configuration.healthLimit)
    lastPacketAt = node.clock
  }

  @inline(__always)
  var nextDue: Instant {
    var deadline = min(rings.dueAt, muteCheck.dueAt)
    guard !Mutation.ignoreDetectorDeadlines.isEnabled else { return deadline }
    for observation in observations { deadline = min(deadline, observation.dueAt) }
    return min(
      deadline,
      suspicions.dueAt,
      suspicions.nextPingAt,
      min(challenges.nextDue, exits.nextDue)
    )
  }

  /// Estimates the network's health from missed heartbeats and open suspicions.
  @inline(__always)
  func networkHealth(_ members: MemberTable) -> NetworkHealth {
    var missed = 0
    var received = 0
    for observation in observations {
      missed += observation.schedule.window.missedCount
      received += observation.schedule.window.count
    }
    return NetworkHealth(
      massFailureStart: massFailureStart(members),
      missed: missed,
      received: received
    )
  }

  /// Returns when the current mass failure began, or nil if there is none.
  ///
  /// A mass failure means that at least four members, and at least one in 64 live members, are
  /// suspected.
  @inline(__always)
  func massFailureStart(_ members: MemberTable) -> Instant? {
    suspicions.count >= max(4, members.liveCount / 64) ? suspicions.earliestStart : nil
  }

  /// Returns the cutoff time after which a packet from a member counts as recent.
  ///
  /// This is two intervals ago, or the start of the mass failure if there is one.
  func recentCutoff(_ node: LocalNode) -> Instant {
    massFailureStart(node.members)
      ?? node.clock - 2 * node.interval
  }

  /// Returns the grace period, during which a suspect can refute the suspicion.
  static func grace(_ node: LocalNode) -> TimeAmount {
    max(
      node.interval * node.configuration.suspicionGrace,
      2 * node.responseTimeout
    )
  }

  /// Drops the suspicion and the observation of a removed member.
  mutating func forget(_ key: MemberKey, _ node: inout LocalNode) {
    endSuspicion(of: key, &node)
    comebacks.forget(key)
    if let index = observations.index(of: key) { observations.remove(at: index) }
  }
}

// MARK: - Findings

extension FailureDetector {
  /// A result of failure detection that the engine must act on.
  enum Finding: Sendable {
    /// This node must push the member's status, because it suspects the member or announces it as
    /// down.
    case pushStatus(MemberKey)
    /// This node must push its exit mark for the member.
    case pushExit(MemberKey, isChecked: Bool)
    /// This node has declared a member down, and may be the one to push that.
    case declaredDown(MemberKey, by: Detection, isAnnouncer: Bool)
    /// The member in the given slot was reported down, and did not refute the report in time.
    case unrefutedReport(Section.StatusClaim, Int)
  }

  /// The cursor of one pass over all due observations and suspicions.
  struct Pass: Sendable {
    var remainingObservations: Range<Int>
    /// Whether the checks of two observers are enough to show an exit.
    let trustsObservers: Bool
    var suspicionIndex = 0
    var hasEvaluatedSuspicions = false
    /// The cached result of `lastHeardFromHealthyPeer`; nil until it is computed.
    var peerHeardAt: Instant??
  }

  mutating func beginPass(trustingObservers: Bool) -> Pass {
    Pass(remainingObservations: observations.indices, trustsObservers: trustingObservers)
  }

  /// Continues the pass until the next finding; returns nil when the pass is complete.
  mutating func next(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    switch exits.next(trustingOthers: pass.trustsObservers, &node) {
    case nil: break
    case .mark(let key, let isChecked): return .pushExit(key, isChecked: isChecked)
    case .exited(let slot):
      // Every node has the same marks, so no push is needed.
      declareDown(slot, by: .exit, &node)
      return .declaredDown(node.members.key(inSlot: slot), by: .exit, isAnnouncer: false)
    }
    while let index = pass.remainingObservations.popFirst() {
      if let suspected = advanceProbe(index, &node) { return .pushStatus(suspected) }
    }
    if !pass.hasEvaluatedSuspicions {
      if let down = declareNextDown(&pass, &node) { return down }
      pass.hasEvaluatedSuspicions = true
      pingSuspects(&node)
    }
    guard !challenges.pending.isEmpty else { return nil }
    return challenges.nextUnrefuted(probeCount: observations.count { $0.probe != nil }, &node)
      .map { .unrefutedReport($0.claim, $0.slot) }
  }
}
