/// Pushes this node's changes of keys, one copy in each ``Lane``.
///
/// Collectors push the copies together with the changes of other members. In a quiet cluster, this
/// node pushes one copy itself. A change that is too large for a push is offered instead. A
/// detached node paces its changes; see ``Upload``.
struct StatePush: Sendable {
  var collector: Collector = Collector()
  var offers: HeldOffers = HeldOffers()
  var upload: Upload = Upload()
  var cleanRun: CleanRun = CleanRun()
  /// The version of this node's state before its first unpushed change.
  private var base: Version?
  private var submissions: Submissions = Submissions()
  /// Whether an unpushed change concerns locks or roles, and so must reach detached members too.
  private var isUrgent: Bool = false
  /// Whether members may lag behind this node even in a quiet cluster, because of a large change.
  private var hasOffered: Bool = false
  private var preview: PreviewPush = PreviewPush()
  private var flushAt: Instant = .never
  private var lastFlushAt: Instant?
  private var chain: Chain = Chain()
  /// Loses a token for each change in the cluster, and gains as many as a quiet cluster may have.
  private var quietness: TokenBucket
  /// When this node last pushed or received a change.
  private var lastChangeAt: Instant = .zero

  /// The bytes of changes that this node pushes at a time.
  static var sizeLimit: Int { 18_000 }
  /// The changes in an interval above which a cluster is busy, as a multiple of `pushLimit`.
  private static var busyFactor: Int { 3 }
  /// The bytes that count as a further change, because a direct push loads the writer's link.
  private static var bytesPerChange: Int { 200 }
  /// The maximum number of further copies under packet loss.
  private static var spareCopyLimit: Int { 3 }
  /// How long a detached node gathers its changes, to send fewer packets.
  private static var uploadPause: TimeAmount { .milliseconds(50) }

  init(_ node: LocalNode) {
    let limit = Self.busyFactor * node.configuration.pushLimit
    quietness = TokenBucket(capacity: limit, refillInterval: node.interval / limit, now: node.clock)
  }

  var needsRound: Bool { preview.repeatsLeft > 0 || !upload.isEmpty }

  @inline(__always)
  var nextDue: Instant {
    min(min(min(flushAt, submissions.dueAt), collector.dueAt), min(preview.dueAt, upload.dueAt))
  }

  /// Returns whether the cluster changes too often for each change to have packets of its own.
  func isBusy(_ node: borrowing LocalNode) -> Bool {
    quietness.capacity - quietness.available(now: node.clock) > node.configuration.pushLimit
      && !Mutation.loadNeverShares.isEnabled
  }

  /// Counts a change toward a busy cluster.
  mutating func recordChange(size: Int, now: Instant) {
    lastChangeAt = now
    let count = 1 + size / Self.bytesPerChange
    _ = quietness.consume(min(count, quietness.available(now: now)), now: now)
  }

  /// Records that a collector has pushed this node's changes up to a version.
  mutating func recordReturn(of version: Version, now: Instant) {
    submissions.recordReturn(of: version, turn: collector.turn, now: now)
  }

  /// Queues this node's changes after version `base`; they leave at once unless others just did.
  mutating func add(since base: Version, isUrgent: Bool, _ trees: Trees, _ node: inout LocalNode) {
    self.base = min(self.base ?? base, base)
    self.isUrgent = self.isUrgent || isUrgent
    var pause = chain.addStep(
      pause: TimeAmount(node.configuration.pushPause),
      since: lastFlushAt,
      node
    )
    if !self.isUrgent, trees.link == .full { pause = max(pause, Self.uploadPause) }
    flushAt = min(flushAt, lastFlushAt?.advanced(by: pause) ?? node.clock)
    if flushAt <= node.clock { flush(trees, &node) }
  }

  mutating func advance(_ trees: Trees, _ node: inout LocalNode) {
    if node.clock >= submissions.dueAt { resubmit(trees, &node) }
    // Without a `pushPause`, the rest of a large change is due at once.
    while node.clock >= flushAt { flush(trees, &node) }
    if node.clock >= collector.dueAt { collector.flush(trees, &node) }
    if node.clock >= preview.dueAt { preview.pushPiece(&node) }
    if node.clock >= upload.dueAt { continueUpload(trees, &node) }
  }

  /// Repeats the preview, and resumes an upload that waits for a collector or for its end.
  mutating func runRound(_ trees: Trees, _ node: inout LocalNode) {
    preview.runRound(trees, &node)
    if !upload.isEmpty { continueUpload(trees, &node) }
  }

  /// Sends what the window has room for; a node that is attached again pushes the rest as usual.
  mutating func continueUpload(_ trees: Trees, _ node: inout LocalNode) {
    guard trees.link == .full else {
      guard let rest = exchange(&upload, with: Upload()).backlog else { return }
      (base, flushAt) = (min(base ?? rest, rest), node.clock.advanced(by: Collector.delay))
      return
    }
    if !upload.advance(&collector, trees, &node) { offer(isShared: true, trees, &node) }
  }

  /// Pushes all that this node has written or collected, before it leaves.
  mutating func finish(_ trees: Trees, _ node: inout LocalNode) {
    isUrgent = true
    flush(trees, &node)
  }

  /// Pushes this node's changes now; if `isAwaited`, one copy waits for no collector.
  mutating func flush(isAwaited: Bool = false, _ trees: Trees, _ node: inout LocalNode) {
    let (isUrgent, version) = (exchange(&self.isUrgent, with: false), node.ownVersion)
    var base = base.take() ?? version
    flushAt = .never
    if isUrgent || isAwaited {
      // This push would overtake the submitted changes that it builds on, so it repeats them.
      collector.flush(trees, &node)
      base = min(base, submissions.end() ?? base)
    }
    guard base < version else { return }
    lastFlushAt = node.clock
    let isQuiet = trees.link == .free && !isBusy(node)
    if isUrgent, !isQuiet || !trees.detached.isEmpty || hasOffered { preview.start(trees, &node) }
    guard trees.link != .full else {
      upload.add(since: base)
      return continueUpload(trees, &node)
    }
    let (packets, rest) = Self.pack(since: base, node)
    if let rest {
      // Writes bunch by chance. An offer would hold up all later ones for several round trips.
      guard !isUrgent, Self.pack(since: rest, node).rest == nil else {
        return offer(isShared: !isUrgent, trees, &node)
      }
      (self.base, flushAt) = (rest, node.clock + node.configuration.pushPause)
    }
    let (size, silence) = (packets.reduce(0) { $0 + $1.count }, node.clock.since(lastChangeAt))
    // A wide tree loads this node's link as much as a larger change on an ordinary tree.
    let weight = trees.cost(ofSharing: size, node) / node.configuration.pushFanout
    recordChange(size: max(size, weight), now: node.clock)
    let isDirect = isAwaited || isQuiet || chain.isCertain && trees.link == .free
    for packet in packets {
      if isUrgent {
        trees.start(packet, count: packets.count > 1 ? 1 : trees.network.treeCount(node), &node)
      } else if isQuiet, cleanRun.isLong(node), trees.isFlat(size: size, node) {
        collector.shareOnce(packet, trees, &node)
        submissions.end()
      } else {
        submit(packet, since: base, isDirect: isDirect, trees, &node)
      }
    }
    guard isQuiet, !isUrgent, !node.prefersContacts, size < Self.bytesPerChange,
      let packet = packets.first
    else { return }
    sendSpareCopies(of: packet, after: silence, trees, &node)
  }

  private mutating func submit(
    _ packet: [UInt8],
    since base: Version,
    isDirect: Bool,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    let route = collector.submit(packet, isDirect: isDirect, trees, &node)
    guard route.mayWait else { return _ = submissions.end() }
    submissions.add(since: base)
    guard route.dependsOnOthers, trees.laneCount(node) > 1, let time = trees.roundTrip else {
      return
    }
    let (end, timeout) = (self.base ?? node.ownVersion, Submissions.timeout(roundTrip: time))
    submissions.expect(
      Submissions.Awaited(base: base, end: end, turn: collector.turn, timeout: timeout),
      now: node.clock
    )
  }

  /// Ends the turn of collectors that have all failed, and gives the next ones their changes, once.
  private mutating func resubmit(_ trees: Trees, _ node: inout LocalNode) {
    guard let changes = submissions.takeOverdue(), trees.link == .free else { return }
    collector.adopt(changes.turn &+ 1, now: node.clock)
    for packet in Self.pack(since: changes.base, node).packets {
      collector.submit(packet, trees, &node)
    }
  }

  /// Adds a copy for each missed heartbeat, but no more pushes than a busy collector would send.
  private func sendSpareCopies(
    of packet: [UInt8],
    after silence: TimeAmount,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    for rank in 0..<min(trees.network.missed, Self.spareCopyLimit) {
      guard (rank + 1) * Collector.delay <= silence else { return }
      let lane = Lane(ofRank: rank, count: trees.laneCount(node))
      trees.share(packet, turn: collector.turn, in: lane, &node)
    }
  }

  /// Returns the bodies of the packets with this node's changes, and the base of what doesn't fit.
  private static func pack(since base: Version, _ node: borrowing LocalNode)
    -> (packets: [[UInt8]], rest: Version?)
  {
    let size = Collector.capacity(node)
    let limit = sizeLimit / size + 1
    var packer = SectionPacker(size: size, packetLimit: limit, pieceLimit: limit)
    let added = packer.addChanges(of: node.members[node.slot], since: base, now: node.clock)
    return (packer.packets, added.outcome == .complete ? nil : added.version)
  }

  private mutating func offer(isShared: Bool, _ trees: Trees, _ node: inout LocalNode) {
    hasOffered = true
    submissions.end()
    let header = PushHeader(hops: 0, arc: Arc(excluding: node.key))
    HeldOffers.send(node.slot, after: header, turn: isShared ? collector.turn : nil, trees, &node)
  }
}
