/// The failure detector's state for one observed member: heartbeat statistics, deadlines and the
/// current probe.
package struct Observation: Sendable {
  package let key: MemberKey
  package var rhythm: Rhythm
  /// This node's position among the member's observers.
  package var rank = 0
  package var otherObservers: [MemberKey] = []
  /// When this node last had proof that the member is alive.
  package var heardAt: Instant
  /// When the next ping, probe round or suspicion is due.
  package var dueAt: Instant
  /// When to probe the member if it stays silent; until then it is only pinged.
  package var probeAt: Instant
  package var verification: Verification?
  /// Whether this node suspects the member and the member has not refuted that.
  package var isSuspected = false
  /// The multiplier of the suspicion threshold, raised when the member refutes a suspicion by this
  /// node.
  package var caution = 1
  package var cautionEndsAt = Instant.zero
  /// The relay through which the member last answered.
  package var relay: MemberKey?
  /// Whether an event has already reported that the member answers only over streams.
  package var hasToldStreamOnly = false
  /// Whether the member was picked for a single random probe, and is dropped once it answers.
  package var isSample = false
  /// Whether the member may have lost another observer and has not been heard from since.
  package var isInherited: Bool

  package static let cautionLimit = 8

  /// Starts observing a member; an inherited member is probed immediately.
  init(of key: MemberKey, isInherited: Bool, _ node: LocalNode) {
    self.key = key
    self.isInherited = isInherited
    rhythm = Rhythm(node.configuration)
    heardAt = node.clock
    let usual = rhythm.deadlines(heardAt: heardAt, phi: node.configuration.suspicionThreshold)
    (dueAt, probeAt) = isInherited ? (heardAt, heardAt) : (usual.ping, usual.probe)
  }

  /// Returns whether the member has been silent for an interval, and is not probed yet only because
  /// its heartbeats go round robin.
  func awaitsTurn(_ node: LocalNode) -> Bool {
    rhythm.isInTurn && verification == nil && !isSuspected && node.clock < probeAt
      && node.clock.since(heardAt) >= node.interval
  }

  mutating func probe(at time: Instant) { (dueAt, probeAt) = (time, time) }

  /// A probe of a silent member: two rounds of pings, followed by a suspicion if both fail.
  package struct Verification: Sendable {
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
  package var firstAt: Instant
  /// When this node learned of the second suspecting observer.
  package var secondAt: Instant?
  /// When the suspicion is next evaluated.
  package var dueAt: Instant
  /// When to ping the suspect next.
  package var askAt: Instant
  /// When this node first pinged the suspect.
  package var askedAt: Instant?

  package init(
    key: MemberKey,
    incarnation: UInt64,
    firstAt: Instant,
    dueAt: Instant,
    askAt: Instant
  ) {
    self.key = key
    self.incarnation = incarnation
    self.firstAt = firstAt
    self.dueAt = dueAt
    self.askAt = askAt
  }

  /// When the grace period began.
  var since: Instant { secondAt ?? firstAt }

  /// Restarts the suspicion at `time`, as if the suspect had not been pinged yet.
  mutating func restart(at time: Instant, askAt: Instant) {
    firstAt = time
    if secondAt != nil { secondAt = time }
    askedAt = nil
    self.askAt = min(self.askAt, askAt)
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
