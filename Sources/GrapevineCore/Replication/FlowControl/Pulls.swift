/// Asks members for the changes that this node lacks, no faster than the answers arrive.
///
/// An answer has only the latest value of each key, so a node that falls behind skips the others.
struct Pulls: Sendable {
  /// Whom to ask for which members.
  struct Plan {
    let peer: MemberKey
    let members: [MemberKey]
    /// Whether the answer should use packets, however much this node lacks.
    let isPaced: Bool
    /// Where the only member's large entry continues; 0 for a new answer.
    var offset: Int = 0
    /// Whether the members are only next in turn, and may have no changes.
    var isSweep: Bool = false
    var wantsParcel: Bool = false
  }

  /// How a large backlog should travel.
  enum Route {
    case either
    /// This node's link may be full.
    case packets
    /// A stream is already bringing the backlog, so packets would repeat it.
    case stream
  }

  private struct Pull {
    let plan: Plan
    let sequence: SequenceNumber
    let sentAt: Instant
    let timeout: TimeAmount
    var deadline: Instant
    var packetCount: Int = 0
    var size: Int = 0
    var hasProgress: Bool = false
    /// The large entry of which the answer has brought only a part.
    var unfinished: PieceAssembly.Prefix?
    /// What the last packet of the answer says; nil until it has arrived.
    var end: (flags: Delta.Flags, packetCount: Int)?
  }

  var gaps: Gaps = Gaps()
  var window: PullWindow = PullWindow()
  private(set) var failures: FailedPulls = FailedPulls()
  private(set) var dueAt: Instant = .never
  /// When most answers last waited in queues.
  private(set) var busyAt: Instant = .zero
  private var sweep: Sweep = Sweep()
  /// The unanswered pulls, at most one for each peer.
  private var open: [Pull] = []
  /// One bit for each of the last 32 answers, set if that answer has waited in a queue.
  ///
  /// If only some are, the bottleneck is the link of a writer, and not this node's.
  private var busyAnswers: UInt32 = 0

  /// How long to wait for the packets that the last one of an answer has overtaken.
  ///
  /// A long path varies more, so it gets a quarter of its round trip.
  private static var reorderTime: TimeAmount { .milliseconds(25) }
  /// The time in queues that shows that the answers use much of the link.
  private static var busyDelay: TimeAmount { .milliseconds(50) }

  var count: Int { open.count }

  /// Returns whether a pull to a peer is unanswered.
  func isWaiting(for peer: MemberKey) -> Bool { open.contains { $0.plan.peer == peer } }

  /// Adapts to a node that has just detached or attached itself.
  mutating func restart(isDetached: Bool) {
    window.restart(isDetached: isDetached)
    busyAnswers = .max
    // A detached node pulls all members in turn. The full link has lost the earlier answers.
    if isDetached { (gaps, open, failures, sweep) = (Gaps(), [], FailedPulls(), Sweep()) }
  }

  /// Records that `source` has a newer version of a member, to be pulled at `due`.
  mutating func addGap(
    _ hint: Hint,
    from source: MemberKey,
    _ cause: Gap.Cause,
    at due: Instant,
    _ node: borrowing LocalNode
  ) {
    gaps.add(
      Gap.Sign(version: hint.version, source: source, cause: cause, dueAt: due),
      of: hint.key,
      node
    )
    dueAt = min(dueAt, due)
  }

  /// Records that a stream gets its chance to bring what a peer was asked for.
  mutating func recordStreamAttempt(at peer: MemberKey) {
    for key in open.first(where: { $0.plan.peer == peer })?.plan.members ?? [] {
      gaps.update(key) { if $0.way == .packets { $0.way = .stream } }
    }
  }

  /// Closes a member's gap if the replica has reached its version.
  mutating func closeGap(of key: MemberKey, at version: Version, now: Instant) {
    guard let due = gaps.close(key, at: version, now: now) else { return }
    dueAt = min(dueAt, max(due, now))
  }

  /// Pulls again for the gaps that have waited for a stream.
  mutating func resumeGaps(now: Instant) {
    guard gaps.count > 0 else { return }
    gaps.hasten(to: now)
    dueAt = now
  }

  /// Sends as many pulls as the window allows: for gaps, and then to `neighbors` for all members.
  mutating func advance(
    neighbors: [MemberKey],
    route: Route,
    _ detached: DetachedMembers,
    _ link: inout LinkEvidence,
    _ node: inout LocalNode
  ) {
    while let index = open.firstIndex(where: { $0.deadline <= node.clock }) {
      let pull = open.remove(at: index)
      // The pushes of a detached writer were probably lost on its own link.
      let showsLoss = neighbors.isEmpty && !pull.plan.members.allSatisfy(detached.contains)
      if showsLoss, pull.hasProgress || pull.unfinished != nil || pull.end == nil {
        link.recordLoss()
      }
      finish(pull, route, detached, &node)
    }
    sweep.endRests(now: node.clock)
    while hasRoom(node.members), let plan = nextPlan(neighbors, &node),
      let slot = node.members.slot(of: plan.peer)
    {
      let sequence = node.nextSequence()
      // The changes of a detached member come from an overload, which a stream would pass on.
      let isFree = route == .either && !plan.members.contains(where: detached.contains)
      let isPaced = route != .stream && (plan.isPaced || !isFree)
      let isUnlimited = isFree && !window.isBackingOff && !plan.wantsParcel
      var terms = PullRequest(
        sequence: sequence,
        window: isUnlimited ? PullRequest.windowLimit : window.size,
        isPaced: isPaced,
        offset: plan.offset
      )
      terms.wantsParcel = plan.wantsParcel
      AntiEntropy.pull(plan.members, on: terms, from: node.members.endpoint(inSlot: slot), &node)
      let (now, time) = (node.clock, window.timeout(for: plan.peer, link, node))
      let end = now.advanced(by: time)
      open.append(Pull(plan: plan, sequence: sequence, sentAt: now, timeout: time, deadline: end))
    }
    dueAt = open.reduce(gaps.nextDue(after: node.clock)) { min($0, $1.deadline) }
    dueAt = min(dueAt, sweep.nextDue)
  }

  /// Counts a delta packet toward the open pull to its sender, if it can be part of the answer.
  ///
  /// A peer that doesn't know this node's source address, as behind a NAT, answers a pull like any
  /// other digest. Such an answer ends without a signal.
  mutating func handle(
    _ delta: AntiEntropy.DeltaResult,
    from peer: MemberKey,
    isPeerDetached: Bool,
    _ link: inout LinkEvidence,
    now: Instant
  ) {
    let isFinal = delta.flags.contains(.final)
    // Even an answer that comes too late shows that the path works.
    failures.record(peer, isSilent: false)
    // Its pieces count too, because the end of an exchange may have ended their pull.
    if let prefix = delta.prefix { gaps.update(prefix.key) { $0.recordParcel(prefix, at: now) } }
    guard let index = open.firstIndex(where: { $0.plan.peer == peer }),
      // Such a packet may also end an exchange, which must not cut a detached peer's answer short.
      delta.answer.map({ $0.sequence == open[index].sequence }) ?? !(isFinal && isPeerDetached)
    else { return }
    var pull = open[index]
    (pull.packetCount, pull.size) = (pull.packetCount + 1, pull.size + delta.size)
    pull.hasProgress = pull.hasProgress || delta.hasProgress
    if let prefix = delta.prefix { pull.unfinished = prefix }
    if pull.end == nil, pull.packetCount <= PullRequest.windowLimit {
      pull.deadline = max(pull.deadline, now.advanced(by: pull.timeout.half))
    }
    if isFinal, pull.end == nil {
      pull.end = (delta.flags, delta.answer?.packetCount ?? 0)
      pull.deadline = now.advanced(by: max(Self.reorderTime, link.pathTime.quarter))
      if let count = delta.answer?.packetCount {
        let delay = link.recordAnswer(from: peer, sentAt: pull.sentAt, now: now)
        // A backlog alone shows no full link: the window may be too small for a long path.
        let limit = delta.flags.contains(.more) ? RoundTrip.noise : Self.busyDelay
        let isBusy = delay >= limit + link.pathTime.half
        busyAnswers = busyAnswers << 1 | (isBusy ? 1 : 0)
        if isBusy, busyAnswers.nonzeroBitCount >= busyAnswers.bitWidth * 5 / 8 { busyAt = now }
        window.recordAnswer(packetCount: count, sentAt: pull.sentAt, delay: delay, now: now)
      }
    }
    if pull.packetCount >= pull.end?.packetCount ?? .max { pull.deadline = now }
    open[index] = pull
    dueAt = min(dueAt, pull.deadline)
  }

  /// Returns whether the window allows another pull; answers that are unlikely take no room.
  private func hasRoom(_ members: MemberTable) -> Bool {
    open.count < LinkMonitor.neighborLimit
      && open.count { failures.isResponsive($0.plan.peer, members) } < window.pullLimit
  }

  /// Learns from a pull that was answered or has timed out, and continues its gaps.
  private mutating func finish(
    _ pull: Pull,
    _ route: Route,
    _ detached: DetachedMembers,
    _ node: inout LocalNode
  ) {
    let hasGrown = pull.unfinished?.offset ?? 0 > pull.plan.offset
    let hasProgress = pull.hasProgress || hasGrown
    let wasResponsive = failures.isResponsive(pull.plan.peer, node.members)
    failures.record(pull.plan.peer, isSilent: pull.packetCount == 0)
    var pause = TimeAmount.zero
    if let (flags, packetCount) = pull.end {
      if pull.packetCount < packetCount { window.recordLoss(sentAt: pull.sentAt, now: node.clock) }
      if packetCount > 1 {
        failures.record(pull.plan.peer, isTruncated: pull.packetCount == 1, &node)
      }
      sweep.record(pull.plan, answerSize: pull.size, isCut: flags.contains(.more), node)
      // Give a stream time to bring the rest, and the peer time to close the same gap.
      pause = flags.contains(.stream) ? node.interval.half : hasProgress ? .zero : Sweep.restTime
    } else if !wasResponsive, pull.packetCount == 0 {
      sweep.rest(pull.plan.peer, until: node.clock.advanced(by: 2 * pull.timeout + node.interval))
    } else {
      window.recordTimeout(sentAt: pull.sentAt, node)
    }
    let due = node.clock.advanced(by: pause)
    let outcome: Gap.Outcome =
      hasProgress
      ? .progress
      : pull.end?.flags.contains(.stream) == true
        ? .needsStream(isQueued: route == .stream)
        : pull.packetCount < pull.end?.packetCount ?? .max ? .lost : .nothing
    failures.record(outcome, now: node.clock)
    let isAvoided = { [failures] in detached.contains($0) || failures.isSilent($0) }
    for key in pull.plan.members {
      gaps.update(key) { gap in
        if let prefix = pull.unfinished, prefix.key == key, prefix.offset > 0 {
          gap.prefix = prefix
        }
        gap.retry(after: outcome, of: pull.plan.peer, at: due, avoiding: isAvoided, &node)
      }
    }
  }

  private mutating func nextPlan(_ neighbors: [MemberKey], _ node: inout LocalNode) -> Plan? {
    let limit = node.configuration.maximumPacketSize / DigestEntry.maximumSize - 3
    let plans = open.map(\.plan)
    // Finishing one member first keeps its values fresh, but the others must get their turn.
    let isOverdue = node.clock.since(sweep.movedAt) >= 2 * node.interval
    if !isOverdue, let plan = gaps.next(limit: limit, besides: plans, node) { return plan }
    let limits = Sweep.Limits(memberLimit: limit, pullLimit: window.pullLimit, neighbors: neighbors)
    return sweep.next(limits, besides: plans, gaps, failures, &node)
      ?? (isOverdue ? gaps.next(limit: limit, besides: plans, node) : nil)
  }
}
