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
  /// Whether to open a stream, because packets bring no updates.
  var needsStream: Bool = false
  private var failures: FailedPulls = FailedPulls()
  private(set) var dueAt: Instant = .never
  /// When most answers were last slow or incomplete, or one was lost.
  private(set) var busyAt: Instant = .zero
  private var progressAt: Instant = .zero
  private(set) var sentCount: Int = 0
  /// The unanswered pulls, at most one for each peer.
  private var open: [Pull] = []
  /// The neighbors that recently had little to send or were silent, and when to ask them again.
  private var resting: [(peer: MemberKey, until: Instant)] = []
  /// The member whose turn is next while this node is detached.
  private var cursor: MemberKey = .lowest
  /// The number of members that share an answer while this node is detached.
  private var groupSize: Int = Self.groupSizes.lowerBound
  /// One bit for each of the last 16 answers, set if that answer had little to bring.
  private var sparseAnswers: UInt16 = 0
  /// One bit for each of the last 32 answers, set if that answer was slow or left changes out.
  ///
  /// If only some are, the bottleneck is the link of a writer, and not this node's.
  private var busyAnswers: UInt32 = 0

  /// How long a neighbor isn't asked after an answer that was hardly worth its request.
  private static var restTime: TimeAmount { .milliseconds(25) }
  /// How long to wait for the packets that the last one of an answer has overtaken.
  ///
  /// A long path varies more, so it gets a quarter of its round trip.
  private static var reorderTime: TimeAmount { .milliseconds(25) }
  /// The time in queues that shows that the answers use much of the link.
  private static var busyDelay: TimeAmount { .milliseconds(50) }
  /// The time without progress after which lost answers no longer show a full link.
  private static var silenceLimit: TimeAmount { .seconds(10) }
  private static var groupSizes: ClosedRange<Int> { 4...64 }

  var count: Int { open.count }

  /// Returns whether a pull to a peer is unanswered.
  func isWaiting(for peer: MemberKey) -> Bool { open.contains { $0.plan.peer == peer } }

  /// Adapts to a node that has just detached or attached itself.
  mutating func restart(isDetached: Bool) {
    window.restart(isDetached: isDetached)
    busyAnswers = .max
  }

  /// Records that `source` has a newer version of a member, to be pulled at `due`.
  mutating func add(
    gap key: MemberKey,
    upTo version: Version,
    from source: MemberKey,
    at due: Instant,
    isBusy: Bool
  ) {
    gaps.add(key, upTo: version, from: source, at: due, isBusy: isBusy)
    dueAt = min(dueAt, due)
  }

  /// Closes a member's gap if the replica has reached its version.
  mutating func closeGap(of key: MemberKey, at version: Version, now: Instant) {
    guard let due = gaps.close(key, at: version) else { return }
    dueAt = min(dueAt, max(due, now))
  }

  /// Sends as many pulls as the window allows: for gaps, and then to `neighbors` for all members.
  mutating func advance(
    neighbors: [MemberKey],
    route: Route,
    _ detached: DetachedMembers,
    _ link: inout LinkMonitor,
    _ node: inout LocalNode
  ) {
    while let index = open.firstIndex(where: { $0.deadline <= node.clock }) {
      let pull = open.remove(at: index)
      // The pushes of a detached writer were probably lost on its own link.
      let showsLoss = neighbors.isEmpty && !pull.plan.members.allSatisfy(detached.contains)
      if showsLoss, pull.hasProgress || pull.unfinished != nil || pull.end == nil {
        link.recordLostPushes(1)
      }
      finish(pull, detached, &node)
    }
    resting.removeAll { $0.until <= node.clock }
    while hasRoom(node.members), let plan = nextPlan(neighbors, &node),
      let slot = node.members.slot(of: plan.peer)
    {
      let sequence = node.nextSequence()
      // The changes of a detached member come from an overload, which a stream would pass on.
      let prefersPackets = plan.isPaced || plan.members.contains(where: detached.contains)
      let isPaced = route == .packets || route == .either && prefersPackets
      let terms = PullRequest(
        sequence: sequence,
        window: window.size,
        isPaced: isPaced,
        offset: plan.offset
      )
      AntiEntropy.pull(plan.members, on: terms, from: node.members.endpoint(inSlot: slot), &node)
      let (now, time) = (node.clock, window.timeout(node))
      let end = now.advanced(by: time)
      open.append(Pull(plan: plan, sequence: sequence, sentAt: now, timeout: time, deadline: end))
      sentCount += 1
    }
    dueAt = open.reduce(gaps.nextDue(after: node.clock)) { min($0, $1.deadline) }
    dueAt = resting.reduce(dueAt) { min($0, $1.until) }
  }

  /// Counts a delta packet toward the open pull to its sender, if it can be part of the answer.
  ///
  /// An older release ends its answer without a signal, and sends none if it has nothing new.
  mutating func handle(
    _ delta: AntiEntropy.DeltaResult,
    from peer: MemberKey,
    isPeerDetached: Bool,
    _ link: inout LinkMonitor,
    now: Instant
  ) {
    let isFinal = delta.flags.contains(.final)
    // Even an answer that comes too late shows that the path works.
    failures.record(peer, isSilent: false)
    guard let index = open.firstIndex(where: { $0.plan.peer == peer }),
      // A detached peer is of no older release, so its packet without a signal ends an exchange.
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
        let delay = link.queueingDelay(of: now.since(pull.sentAt), to: peer, now: now)
        let isBusy = delay ?? .zero >= Self.busyDelay || delta.flags.contains(.more)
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
  private mutating func finish(_ pull: Pull, _ detached: DetachedMembers, _ node: inout LocalNode) {
    let hasGrown = pull.unfinished?.offset ?? 0 > pull.plan.offset
    let hasProgress = pull.hasProgress || hasGrown
    let wasResponsive = failures.isResponsive(pull.plan.peer, node.members)
    failures.record(pull.plan.peer, isSilent: pull.packetCount == 0)
    if hasProgress {
      failures.recordProgress()
    } else if pull.packetCount < pull.end?.packetCount ?? .max,
      failures.recordLoss(from: pull.plan.peer, node)
    {
      needsStream = true
    }
    var pause = TimeAmount.zero
    if let (flags, packetCount) = pull.end {
      if hasProgress { progressAt = node.clock }
      if pull.packetCount < packetCount { window.recordLoss(sentAt: pull.sentAt, now: node.clock) }
      groupSize = flags.contains(.more) ? groupSize * 3 / 4 : groupSize + groupSize / 4
      groupSize = min(max(groupSize, Self.groupSizes.lowerBound), Self.groupSizes.upperBound)
      let isSparse = pull.size < 256 + 2 * DigestEntry.minimumSize * pull.plan.members.count
      sparseAnswers = sparseAnswers << 1 | (isSparse ? 1 : 0)
      if isSparse, !flags.contains(.more) {
        resting.append((pull.plan.peer, node.clock.advanced(by: Self.restTime)))
      }
      // Give a stream time to bring the rest, and the peer time to close the same gap.
      pause =
        flags.contains(.stream) ? node.interval.half : hasProgress ? .zero : Self.restTime
    } else if !wasResponsive, pull.packetCount == 0 {
      resting.append((pull.plan.peer, node.clock.advanced(by: 2 * pull.timeout + node.interval)))
    } else {
      if node.clock.since(progressAt) < Self.silenceLimit { busyAt = node.clock }
      window.recordTimeout(sentAt: pull.sentAt, node)
    }
    let due = node.clock.advanced(by: pause)
    gaps.retry(pull.plan.members, at: due, inVain: !hasProgress, detached, &node)
    guard let prefix = pull.unfinished else { return }
    gaps.resume(prefix, hasGrown: hasGrown, from: pull.plan.peer, at: due, node)
  }

  private mutating func nextPlan(_ neighbors: [MemberKey], _ node: inout LocalNode) -> Plan? {
    let limit = node.configuration.maximumPacketSize / DigestEntry.maximumSize - 3
    let open = open
    func isFree(_ peer: MemberKey) -> Bool { !open.contains { $0.plan.peer == peer } }
    if let plan = gaps.next(limit: limit, node, isFree: isFree) { return plan }
    let peers = neighbors.filter { peer in isFree(peer) && !resting.contains { $0.peer == peer } }
    guard !peers.isEmpty else { return nil }
    let count = node.members.count
    // No member is in two open pulls. So many pulls need small groups, which pay only if most
    // answers are worth their requests.
    let isSparse = sparseAnswers.nonzeroBitCount > sparseAnswers.bitWidth / 3
    let size = min(groupSize, limit, max(1, (count - 1) / (isSparse ? 2 : window.pullLimit)))
    let start = node.members.position(atOrAbove: cursor)
    var keys: [MemberKey] = []
    for step in 0..<count {
      let key = node.members.key(at: (start + step) % count)
      guard key != node.key, !open.contains(where: { $0.plan.members.contains(key) }) else {
        continue
      }
      keys.append(key)
      cursor = key.next
      if keys.count == size { break }
    }
    guard !keys.isEmpty else { return nil }
    // An owner has the latest values. But if few members write, each of their links would carry the
    // same values to all neighbors. Then it is mostly the nearest one that asks the owner.
    let mayAskAny = !isSparse || node.random.chance(1, outOf: 32)
    let owner = peers.first { keys.contains($0) && (mayAskAny || $0 == neighbors[0]) }
    let peer = owner ?? peers[node.random.index(peers.count)]
    if owner == nil { keys.removeAll { $0 == peer } }
    return Plan(peer: peer, members: keys, isPaced: true)
  }
}
