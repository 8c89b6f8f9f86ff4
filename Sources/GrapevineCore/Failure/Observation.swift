/// What a node knows of the rhythm of a member that it observes, and how far it has got with
/// looking into its silence.
package struct Observation: Sendable {
  package let key: MemberKey
  package var rhythm: Rhythm
  /// The place of this node among the member's observers.
  package var rank = 0
  package var otherObservers: [MemberKey] = []
  /// When the member last proved that it lives.
  package var heardAt: Instant
  /// When something is to be done about it.
  package var dueAt: Instant
  /// When it is probed if it stays silent; until then it is only pinged.
  package var probeAt: Instant
  package var verification: Verification?
  /// Says that this node suspects the member, and that it has not refuted that.
  package var isSuspected = false
  /// By how much the threshold is multiplied, since the member has refuted this node.
  package var caution = 1
  package var cautionEndsAt = Instant.zero
  /// The member by way of which this one answered last.
  package var relay: MemberKey?
  /// Says that it was told that the member answers streams only.
  package var hasToldStreamOnly = false
  /// Says that the member was picked at random, and is let go of when it answers.
  package var isSample = false
  /// Says that it has not been heard of since another of its observers was lost, or may be.
  package var isInherited: Bool

  package static let cautionLimit = 8

  /// Begins to observe a member; one whose observer was lost is probed at once.
  init(of key: MemberKey, isInherited: Bool, _ node: LocalNode) {
    self.key = key
    self.isInherited = isInherited
    rhythm = Rhythm(node.configuration)
    heardAt = node.clock
    let usual = rhythm.deadlines(heardAt: heardAt, phi: node.configuration.suspicionThreshold)
    (dueAt, probeAt) = isInherited ? (heardAt, heardAt) : (usual.ping, usual.probe)
  }

  /// Says that the member has been silent for an interval, and that only its turns excuse that.
  func awaitsTurn(_ node: LocalNode) -> Bool {
    rhythm.isInTurn && verification == nil && !isSuspected && node.clock < probeAt
      && node.clock.since(heardAt) >= node.interval
  }

  mutating func probe(at time: Instant) { (dueAt, probeAt) = (time, time) }

  /// A look into a member's silence: two rounds of questions, then the suspicion.
  package struct Verification: Sendable {
    package var sequence: SequenceNumber
    package var startedAt: Instant
    package var round = 1
    /// Says that it began without a silence, since the member's observer was lost: then the member
    /// alone is asked first.
    package var isInherited: Bool
    package var stream: StreamID?
  }
}

/// A member that others or this node find silent, and that is not judged yet.
package struct Suspicion: Sendable {
  package let key: MemberKey
  package let incarnation: UInt64
  /// When this node learned of the first suspecting observer.
  package var firstAt: Instant
  /// When this node learned of a second one.
  package var secondAt: Instant?
  /// When it is judged.
  package var dueAt: Instant
  /// When this node asks the member next.
  package var askAt: Instant
  /// When this node asked the member first.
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

  /// When its grace began.
  var since: Instant { secondAt ?? firstAt }

  /// Lets it count as if it had been learned of at `time`, and the member had not been asked.
  mutating func restart(at time: Instant, askAt: Instant) {
    firstAt = time
    if secondAt != nil { secondAt = time }
    askedAt = nil
    self.askAt = min(self.askAt, askAt)
  }
}

extension [Observation] {
  /// The place of a member in a list that is sorted by key.
  func index(of key: MemberKey) -> Int? {
    var (lower, upper) = (0, count)
    while lower < upper {
      let middle = (lower + upper) / 2
      if self[middle].key < key { lower = middle + 1 } else { upper = middle }
    }
    return lower < count && self[lower].key == key ? lower : nil
  }
}
