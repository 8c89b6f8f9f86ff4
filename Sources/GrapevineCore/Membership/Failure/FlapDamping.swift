/// Decides when a poorly reachable node stops refuting suspicions, and when it resumes.
///
/// Only the node itself can refute, so the decision is local. The node refutes immediately, and
/// then pings a few members. If most of them don't answer in two consecutive checks, the node would
/// keep flapping between alive and down. It therefore stays down until it passes several checks in
/// a row.
package struct FlapDamping: Sendable {
  /// Whether the node is damped, and so doesn't refute.
  package private(set) var isActive = false
  /// The highest incarnation to refute when damping ends.
  package private(set) var incarnation: UInt64 = 0
  /// When to continue the current check or start the next one.
  package var dueAt = Instant.never
  package var check: Check?
  /// The earliest time at which this node may suspect another member while it is damped.
  package var nextSuspicionAt = Instant.zero
  /// The member that answered last.
  ///
  /// While this node is damped, every check also pings that member, to stay in contact with a peer.
  package var lastResponder: MemberKey?

  /// The check that has just failed, while the next one decides whether damping begins.
  private(set) var failedCheck: Check?
  private var failureCount = 0
  private var successCount = 0
  /// The number of consecutive checks that must pass before damping ends.
  package private(set) var requiredSuccesses = 0
  private var beganAt = Instant.zero
  private let interval: TimeAmount

  /// The number of consecutive failed checks after which this node stops refuting.
  package static let failureLimit = 2
  /// The initial value of ``requiredSuccesses``; the requirement doubles each time damping
  /// restarts.
  package static let initialRequiredSuccesses = 2
  /// The upper limit of ``requiredSuccesses``.
  package static let requiredSuccessesLimit = 8
  /// How many intervals a check waits for answers, allowing for distant members.
  package static let checkTimeout = 4
  /// The number of intervals between checks while this node is damped.
  package static let checkDelay = 4
  /// The number of intervals after which an earlier damping is forgotten: half an hour by default.
  package static let historyLifetime = 3_600
  /// The minimum number of intervals between two suspicions by a damped node.
  package static let suspicionDelay = 20

  package init(interval: TimeAmount) {
    self.interval = interval
  }

  /// A reachability check, in which this node pings a few members and counts their answers.
  package struct Check: Sendable {
    package let sequence: SequenceNumber
    package let endsAt: Instant
    package let members: [MemberKey]
    /// The members that have not answered yet.
    package var waiting: [MemberKey]
    /// Whether the next attempt also pings over streams.
    package var usesStreams = false

    package init(sequence: SequenceNumber, endsAt: Instant, waiting: [MemberKey]) {
      self.sequence = sequence
      self.endsAt = endsAt
      self.waiting = waiting
      members = waiting
    }

    /// Whether at least half of the members have answered.
    package var hasPassed: Bool { 2 * waiting.count <= members.count }

    /// Returns the members for the next check: those that answered, and then new `candidates`.
    func followUp(among candidates: [MemberKey]) -> [MemberKey] {
      members.filter { !waiting.contains($0) } + candidates.filter { !members.contains($0) }
        + waiting
    }
  }

  /// Records a claim against this node, and returns whether the node may refute it now.
  package mutating func permitsRefutation(of incarnation: UInt64, now: Instant) -> Bool {
    if isActive {
      self.incarnation = max(self.incarnation, incarnation)
    } else if check == nil {
      dueAt = now
    }
    return !isActive
  }

  /// Records a failed check, and starts damping after `failureLimit` failures in a row.
  package mutating func recordFailure(now: Instant) {
    let failed = check.take()
    successCount = 0
    failureCount += 1
    if !isActive, failureCount >= Self.failureLimit {
      let isRepeated = requiredSuccesses > 0 && now.since(beganAt) < Self.historyLifetime * interval
      requiredSuccesses =
        isRepeated
        ? min(2 * requiredSuccesses, Self.requiredSuccessesLimit) : Self.initialRequiredSuccesses
      beganAt = now
      isActive = true
    }
    failedCheck = isActive ? nil : failed
    dueAt = now.advanced(by: isActive ? Self.checkDelay * interval : .nanoseconds(1))
  }

  /// Records a passed check, and returns whether damping should end.
  package mutating func recordSuccess(now: Instant) -> Bool {
    (check, failedCheck) = (nil, nil)
    failureCount = 0
    successCount += 1
    dueAt = isActive ? now.advanced(by: Self.checkDelay * interval) : .never
    return isActive && successCount >= requiredSuccesses
  }

  /// Ends damping and any running check, so that this node refutes again.
  package mutating func end() {
    isActive = false
    failureCount = 0
    successCount = 0
    (check, failedCheck) = (nil, nil)
    dueAt = .never
  }
}
