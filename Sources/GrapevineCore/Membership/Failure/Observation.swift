/// The failure detector's state for one observed member: heartbeat statistics, deadlines and the
/// current probe.
package struct Observation: Sendable {
  package let key: MemberKey
  package var schedule: HeartbeatSchedule
  /// This node's position among the member's observers.
  package var rank = 0
  package var otherObservers: [MemberKey] = []
  /// When this node last had proof that the member is alive.
  package var heardAt: Instant
  /// When the next ping, probe round or suspicion is due.
  package var dueAt: Instant
  /// When to probe the member if it stays silent; until then it is only pinged.
  package var probeAt: Instant
  package var probe: Probe?
  /// Whether this node suspects the member and the member has not refuted that.
  package var isSuspected = false
  /// The multiplier of the suspicion threshold, raised when the member refutes a suspicion by this
  /// node.
  package var flapPenalty = 1
  package var flapPenaltyEndsAt = Instant.zero
  /// The relay through which the member last answered.
  package var relay: MemberKey?
  var pings: PingCounts = PingCounts()
  /// Whether the member may have lost another observer and has not been heard from since.
  package var isInherited: Bool

  package static let flapPenaltyLimit = 8

  /// Starts observing a member; an inherited member is probed immediately.
  init(of key: MemberKey, isInherited: Bool, _ node: LocalNode) {
    self.key = key
    self.isInherited = isInherited
    schedule = HeartbeatSchedule(node.configuration)
    heardAt = node.clock
    let deadlines = schedule.deadlines(heardAt: heardAt, phi: node.configuration.suspicionThreshold)
    (dueAt, probeAt) = isInherited ? (heardAt, heardAt) : (deadlines.ping, deadlines.probe)
  }

  /// Returns whether only the round-robin schedule is delaying a probe of the member.
  ///
  /// The member must have been silent for at least an interval.
  func isAwaitingTurn(_ node: LocalNode) -> Bool {
    schedule.isRoundRobin && probe == nil && !isSuspected && node.clock < probeAt
      && node.clock.since(heardAt) >= node.interval
  }

  mutating func scheduleProbe(at time: Instant) { (dueAt, probeAt) = (time, time) }

  /// A probe of a silent member: two rounds of pings, followed by a suspicion if both fail.
  package struct Probe: Sendable {
    package var sequence: SequenceNumber
    package var startedAt: Instant
    package var round = 1
    /// Whether the probe started because the member may have lost an observer, not because it was
    /// overdue.
    ///
    /// The first round of such a probe is a direct ping only.
    package var isInherited: Bool
    package var stream: StreamID?
  }
}

/// An open suspicion of a member, which lasts until the member refutes it or is declared down.
package struct Suspicion: Sendable {
  package let key: MemberKey
  package let incarnation: UInt64
  /// When this node learned of the first suspecting observer.
  package var firstSuspectedAt: Instant
  /// When this node learned of the second suspecting observer.
  package var secondSuspectedAt: Instant?
  /// When the suspicion is next evaluated.
  package var dueAt: Instant
  /// When to ping the suspect next.
  package var nextPingAt: Instant
  /// When this node first pinged the suspect.
  package var firstPingedAt: Instant?

  package init(
    key: MemberKey,
    incarnation: UInt64,
    firstSuspectedAt: Instant,
    dueAt: Instant,
    nextPingAt: Instant
  ) {
    self.key = key
    self.incarnation = incarnation
    self.firstSuspectedAt = firstSuspectedAt
    self.dueAt = dueAt
    self.nextPingAt = nextPingAt
  }

  /// When the grace period began.
  var graceStart: Instant { secondSuspectedAt ?? firstSuspectedAt }

  /// Restarts the suspicion at `time`, as if the suspect had not been pinged yet.
  mutating func restart(at time: Instant, pingAt: Instant) {
    firstSuspectedAt = time
    if secondSuspectedAt != nil { secondSuspectedAt = time }
    firstPingedAt = nil
    self.nextPingAt = min(self.nextPingAt, pingAt)
  }
}

extension [Observation] {
  /// Finds a member by binary search; the array must be sorted by key.
  func index(of key: MemberKey) -> Int? {
    var (lower, upper) = (0, count)
    while lower < upper {
      let middle = (lower + upper) / 2
      if self[middle].key < key { lower = middle + 1 } else { upper = middle }
    }
    return lower < count && self[lower].key == key ? lower : nil
  }
}
