/// A version of one member that this node lacks, and whom to ask for it in which way.
///
/// After a few pulls in vain, the gap *rests* until a peer shows it again.
struct Gap: Sendable {
  /// What has shown a gap.
  enum Cause: Sendable {
    /// A push, a hint or a digest.
    case push
    /// An offer; only its sender is known to have the version, which may need a stream.
    case offer
    /// An answer that was cut short; its sender keeps the rest.
    case answer
  }

  /// A version, and from whom and when to pull it.
  struct Sign: Sendable {
    let version: Version
    var source: MemberKey
    var cause: Cause
    var dueAt: Instant
  }

  enum Way: Sendable {
    case packets
    /// A peer has said that the change needs a stream, which now gets its chance.
    case stream
    /// That stream has brought nothing.
    case parcels
  }

  /// How a pull has ended.
  enum Outcome: Equatable {
    case progress, nothing, lost
    /// The peer has the change; the stream `isQueued` while another download runs.
    case needsStream(isQueued: Bool)
  }

  let key: MemberKey
  var sign: Sign
  /// The latest further version, which gets its own time to arrive.
  private(set) var next: Sign?
  var way: Way = .packets
  /// The large entry that the source has begun to send.
  var prefix: PieceAssembly.Prefix?
  /// When a limit of this node last refused the member's state; nil once the replica has grown.
  var refusedAt: Instant?
  var isReported: Bool = false
  /// The time from which a stream may take over.
  let streamAllowedAt: Instant
  /// The peer that last showed the gap, and when.
  private(set) var witness: (peer: MemberKey, at: Instant)
  /// The replica's version, and when any of what it lacks last arrived.
  private(set) var progress: (version: Version, at: Instant)
  /// The number of pulls since then, and of those whose answers were lost.
  private var failures: (count: Int, lostCount: Int) = (0, 0)
  var isResting: Bool = false

  /// The expected number of members that turn to the owner if all have the same gap.
  private static var ownerPullCount: Int { 3 }
  /// How long a node tries pulls before a stream, unless the change was offered.
  ///
  /// A stream would repeat the pushes that are on their way, on a link that may be about to fill.
  static var streamDelay: TimeAmount { .seconds(2) }
  /// How long no parcel repeats the state that a limit has refused.
  private static var refusalTime: TimeAmount { .seconds(60) }
  /// The longest rest, in intervals.
  private static var restLimit: Int { 8 }

  init(_ sign: Sign, of key: MemberKey, replica: Version, now: Instant) {
    (self.key, self.sign, witness, progress) = (key, sign, (sign.source, now), (replica, now))
    streamAllowedAt = sign.cause == .offer ? .zero : sign.dueAt.advanced(by: Self.streamDelay)
  }

  /// Whether any member is as likely to have the version as the source.
  var isAnywhere: Bool { sign.cause == .push && failures.count == 0 && way == .packets }
  var wantsParcel: Bool { way == .parcels && !isRefused }

  /// Returns whether a stream or a parcel is bringing what a cut section would skip.
  ///
  /// A large entry that is overwritten moves to the end. A replica that took the small entries
  /// before it each time would start that transfer again and again.
  func awaitsLargeEntry(isOffered: Bool) -> Bool {
    guard way != .packets, !isResting, failures.count <= Gaps.attemptLimit / 2 else { return false }
    return isOffered || way == .parcels && prefix?.base == progress.version
  }

  /// For how long peers have shown the gap while several pulls brought nothing.
  var stallTime: TimeAmount {
    failures.count <= Gaps.attemptLimit / 2 ? .zero : witness.at.since(progress.at)
  }

  var obstacle: ReplicaStall.Reason {
    isRefused
      ? .limit : failures.lostCount > 1 ? .packets : way == .packets ? .unavailable : .streams
  }

  private var isRefused: Bool { refusedAt.map { witness.at.since($0) < Self.refusalTime } == true }

  mutating func add(_ new: Sign, now: Instant) {
    witness = (new.source, now)
    if isResting {
      let restsUntil = sign.dueAt
      (sign, next, isResting) = (new, nil, false)
      if failures.count > Gaps.attemptLimit { sign.dueAt = max(new.dueAt, restsUntil) }
    } else if new.cause == .answer {
      (sign.source, sign.cause) = (new.source, new.cause)
    } else if failures.count > 0, sign.cause != .answer {
      // The new source may have what the previous one lacked.
      sign.source = new.source
    }
    if new.version > (next ?? sign).version { next = new }
  }

  mutating func recordProgress(at now: Instant) { (progress.at, failures) = (now, (0, 0)) }

  /// Records how much of a parcel has arrived.
  mutating func recordParcel(_ arrived: PieceAssembly.Prefix, at now: Instant) {
    guard wantsParcel else { return }
    if arrived.offset > prefix?.offset ?? 0 { recordProgress(at: now) }
    prefix = arrived
  }

  /// Records the replica's version, and returns whether that ends the gap.
  mutating func closes(at version: Version, now: Instant) -> Bool {
    guard version > progress.version else { return version >= sign.version }
    (progress, failures, refusedAt) = ((version, now), (0, 0), nil)
    if way == .stream { way = .packets }
    return version >= sign.version || isResting
  }

  /// Schedules the next pull.
  ///
  /// After a pull in vain, the next goes to a random member that isn't avoided. That member is in
  /// this node's zone, except for the last attempt. Only the owner may have the change, so a few
  /// members ask it too.
  mutating func retry(
    after outcome: Outcome,
    of peer: MemberKey,
    at due: Instant,
    avoiding isAvoided: (MemberKey) -> Bool,
    _ node: inout LocalNode
  ) {
    // The sweep also asks for members whose gaps rest.
    guard !isResting else { return }
    sign.dueAt = max(sign.dueAt, due)
    switch outcome {
    case .progress where !isRefused:
      // An answer for several members may have brought nothing of this one.
      if prefix?.isCurrent(node) == true { recordProgress(at: node.clock) }
      return
    case .needsStream(let isQueued) where isQueued || way != .parcels && !isRefused:
      return sign.source = peer
    default: failures = (failures.count + 1, failures.lostCount + (outcome == .lost ? 1 : 0))
    }
    let attempt = failures.count % Gaps.attemptLimit
    guard attempt > 0 else {
      let rest = min(node.clock.since(progress.at).half, Self.restLimit * node.interval)
      return (isResting, sign.dueAt) = (true, node.clock.advanced(by: rest))
    }
    guard sign.source == peer, attempt > (sign.cause == .answer ? 2 : 0) else { return }
    // Another member's parcel probably has the same bytes.
    if way != .parcels { prefix = nil }
    if node.members.isLive(key), attempt == 2, !isAvoided(key),
      node.random.index(node.members.liveCount) < Self.ownerPullCount
    {
      sign.source = key
    } else if let slot = attempt == Gaps.attemptLimit - 1
      ? node.randomLiveMember() : node.randomNearMember(),
      !isAvoided(node.members.key(inSlot: slot))
    {
      sign.source = node.members.key(inSlot: slot)
    }
  }
}
