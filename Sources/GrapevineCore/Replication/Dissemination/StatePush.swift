/// Pushes this node's changes of keys: alone while the cluster is quiet, and through a collector
/// while it is busy.
///
/// A change that is too large for a push is offered instead. A detached node paces its changes; see
/// ``Upload``.
struct StatePush: Sendable {
  var collector: Collector = Collector()
  var offers: HeldOffers = HeldOffers()
  var submissions: Submissions = Submissions()
  var upload: Upload = Upload()
  /// The version of this node's state before its first unpushed change.
  private var base: Version?
  /// Whether an unpushed change concerns locks or roles, and so waits for no collector.
  private var isUrgent: Bool = false
  /// Whether members may lag behind this node even in a quiet cluster, because of a large change.
  private var hasOffered: Bool = false
  private var preview: PreviewPush = PreviewPush()
  private var flushAt: Instant = .never
  private var lastFlushAt: Instant?
  /// A lone push that hasn't taken its further trees yet, and the first receivers so far.
  private var repetition: (sections: [UInt8], used: [Int], dueAt: Instant)?
  /// Loses a token for each change in the cluster, and gains `pushLimit` tokens in an interval.
  private var quietness: TokenBucket

  /// The size of a change above which it is offered instead of pushed, in bytes.
  static var sizeLimit: Int { 18_000 }
  /// The bytes that count as a further change, because lone pushes repeat them.
  private static var bytesPerChange: Int { 100 }
  /// The number of intervals for which a cluster can still count as busy after its last change.
  private static var busyIntervalLimit: Int { 8 }
  /// The head start of the first tree, so that the further trees don't slow it down.
  private static var repetitionDelay: TimeAmount { .milliseconds(4) }
  /// How long a detached node gathers its changes, to send fewer packets.
  private static var uploadPause: TimeAmount { .milliseconds(50) }

  init(_ node: LocalNode) {
    let limit = node.configuration.pushLimit
    quietness = TokenBucket(
      capacity: Self.busyIntervalLimit * limit,
      refillInterval: node.interval / limit,
      now: node.clock
    )
  }

  var hasUnfinishedPush: Bool { repetition != nil }
  var needsRound: Bool { preview.repeatsLeft > 0 || !upload.isEmpty }

  @inline(__always)
  func nextDue(_ node: borrowing LocalNode) -> Instant {
    let due = min(min(flushAt, collector.dueAt), min(submissions.dueAt(node), upload.dueAt))
    return min(due, min(preview.dueAt, repetition?.dueAt ?? .never))
  }

  /// Returns whether the cluster changes too often for lone pushes, or some link is full.
  func isBusy(_ detached: DetachedMembers, _ node: borrowing LocalNode) -> Bool {
    let excess = quietness.capacity - quietness.available(now: node.clock)
    return (2 * excess > node.configuration.pushLimit || !detached.isEmpty)
      && !Mutation.loadNeverShares.isEnabled
  }

  /// Counts changes toward a busy cluster.
  mutating func recordChanges(_ count: Int, size: Int, now: Instant) {
    let count = count + size / Self.bytesPerChange
    _ = quietness.consume(min(count, quietness.available(now: now)), now: now)
  }

  /// Queues this node's changes after version `base`; they leave at once unless others just did.
  mutating func add(
    since base: Version,
    isUrgent: Bool,
    _ trees: Trees,
    _ node: inout LocalNode
  ) -> PushOutcome {
    guard node.configuration.push == .tree, node.members.liveCount > 1 else {
      return .leftToHeartbeats
    }
    self.base = min(self.base ?? base, base)
    self.isUrgent = self.isUrgent || isUrgent
    var pause = TimeAmount(node.configuration.pushPause)
    if !self.isUrgent, trees.detached.contains(node.key) { pause = max(pause, Self.uploadPause) }
    flushAt = min(flushAt, lastFlushAt?.advanced(by: pause) ?? node.clock)
    return flushAt <= node.clock ? flush(.collector, trees, &node) : .deferred
  }

  /// Runs the timers; no submission counts as lost before it is as old as `patience`.
  mutating func advance(patience: TimeAmount, _ trees: Trees, _ node: inout LocalNode)
    -> PushOutcome
  {
    if node.clock >= repetition?.dueAt ?? .never { repeatPush(trees, &node) }
    if node.clock >= collector.dueAt { collector.flush(trees, &node) }
    if node.clock >= preview.dueAt { preview.pushPiece(&node) }
    if node.clock >= upload.dueAt { continueUpload(trees, &node) }
    if node.clock >= submissions.dueAt(node) { submissions.postpone(upTo: patience, node) }
    if node.clock >= submissions.dueAt(node), let lost = submissions.removeAll() {
      base = min(base ?? lost.base, lost.base)
      // If other pushes still arrive, the collector works and only a packet was lost.
      let isCollectorSilent = collector.lastPushAt <= lost.sentAt.advanced(by: Collector.delay)
      if isCollectorSilent { collector.adopt(collector.turn &+ 1) }
      return flush(isCollectorSilent || lost.isRepeated ? .direct : .repeated, trees, &node)
    }
    return node.clock >= flushAt ? flush(.collector, trees, &node) : .deferred
  }

  /// Repeats the preview, and resumes an upload that waits for a collector or for its end.
  mutating func runRound(_ trees: Trees, _ node: inout LocalNode) {
    preview.runRound(trees, &node)
    if !upload.isEmpty { continueUpload(trees, &node) }
  }

  /// Sends what the window has room for; a node that is attached again pushes the rest as usual.
  mutating func continueUpload(_ trees: Trees, _ node: inout LocalNode) {
    guard trees.detached.contains(node.key) else {
      guard let rest = exchange(&upload, with: Upload()).backlog else { return }
      (base, flushAt) = (min(base ?? rest, rest), node.clock.advanced(by: Collector.delay))
      return
    }
    if !upload.advance(&collector, trees, &node) { offer(isShared: true, trees, &node) }
  }

  /// Pushes all that this node has written or collected, before it leaves.
  mutating func finish(_ trees: Trees, _ node: inout LocalNode) {
    collector.flush(trees, &node)
    isUrgent = true
    _ = flush(.collector, trees, &node)
    repeatPush(trees, &node)
  }
}

// MARK: Sending

extension StatePush {
  /// The way of a change in a busy cluster.
  private enum Route {
    case collector
    /// Through a collector, for the second time.
    case repeated
    case direct
  }

  private mutating func flush(
    _ route: Route,
    _ trees: Trees,
    _ node: inout LocalNode
  ) -> PushOutcome {
    let isUrgent = exchange(&self.isUrgent, with: false)
    // An urgent change would overtake the submitted changes that it builds on, so it repeats them.
    if isUrgent, let open = submissions.removeAll() { base = min(base ?? open.base, open.base) }
    flushAt = .never
    guard let base = exchange(&self.base, with: nil) else { return .deferred }
    repeatPush(trees, &node)
    let isBusy = isBusy(trees.detached, node)
    lastFlushAt = node.clock
    if isUrgent, isBusy || hasOffered { preview.start(trees, &node) }
    guard !trees.detached.contains(node.key) else {
      upload.add(since: base)
      continueUpload(trees, &node)
      return .pushed
    }
    let (isShared, packets) = (isBusy && !isUrgent, Self.pack(since: base, node))
    recordChanges(1, size: packets?.reduce(0) { $0 + $1.count } ?? 0, now: node.clock)
    guard let packets else {
      offer(isShared: isShared, trees, &node)
      return .pushed
    }
    if !isShared {
      pushAlone(packets, isUrgent: isUrgent, trees, &node)
    } else if route == .direct {
      for packet in packets { collector.share(packet, trees, &node) }
    } else {
      submit(packets, since: base, isRepeated: route == .repeated, trees, &node)
    }
    return .pushed
  }

  /// Returns the bodies of the packets with this node's changes, or nil if they are too large.
  private static func pack(since base: Version, _ node: borrowing LocalNode) -> [[UInt8]]? {
    let size = Collector.capacity(node)
    let limit = sizeLimit / size + 1
    var packer = SectionPacker(size: size, packetLimit: limit, pieceLimit: limit)
    return packer.addOwnChanges(since: base, node).outcome == .complete ? packer.packets : nil
  }

  private mutating func pushAlone(
    _ packets: [[UInt8]],
    isUrgent: Bool,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    guard packets.count == 1 else {
      // The other packets of a change reveal the loss of one, so each takes a single tree.
      for packet in packets { trees.start(packet, count: 1, &node) }
      return
    }
    let used = trees.start(packets[0], count: 1, &node)
    repetition = (packets[0], used, node.clock.advanced(by: Self.repetitionDelay))
    if isUrgent || trees.network.missed > 0 { repeatPush(trees, &node) }
  }

  private mutating func repeatPush(_ trees: Trees, _ node: inout LocalNode) {
    guard let (sections, used, _) = exchange(&repetition, with: nil) else { return }
    let count = trees.network.treeCount(node) - 1
    trees.repeatPush(sections, count: count, avoiding: used, &node)
  }

  private mutating func submit(
    _ packets: [[UInt8]],
    since base: Version,
    isRepeated: Bool,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    let count = packets.count { collector.submit($0, trees, &node) }
    guard count > 0 else { return }
    submissions.add(
      Submissions.Submission(
        base: base,
        end: node.members.state(node.slot).version,
        sentAt: node.clock,
        isRepeated: isRepeated,
        packetCount: count
      )
    )
  }

  private mutating func offer(isShared: Bool, _ trees: Trees, _ node: inout LocalNode) {
    hasOffered = true
    let sections = HeldOffers.sections(
      of: node.key,
      at: node.members.state(node.slot).version,
      turn: isShared ? collector.turn : nil,
      by: node.key
    )
    trees.start(sections, count: 1, isShared: isShared, &node)
  }
}
