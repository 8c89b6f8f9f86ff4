/// Keeps replication within what this node's link can carry.
///
/// A node whose link is full *detaches* itself: shared pushes leave it out, and it pulls the latest
/// values at its own pace. It attaches itself again once it keeps up.
struct FlowControl: Sendable {
  /// The detached members, including this node.
  private(set) var detached: DetachedMembers = DetachedMembers()
  var link: LinkMonitor = LinkMonitor()
  var pulls: Pulls = Pulls()
  var detachment: Detachment = Detachment()

  var isDetached: Bool { detachment.since != nil }

  @inline(__always)
  func state(at now: Instant) -> LinkState {
    isDetached ? .full : link.evidence.isLoaded(at: now) ? .loaded : .free
  }

  /// Returns the states of this node's link and of a peer's.
  func links(to peer: MemberKey, at now: Instant) -> Links {
    Links(own: state(at: now), isPeerFull: detached.contains(peer))
  }

  /// Records that `source` holds a version that this node lacks, and schedules its pull.
  ///
  /// `lead` is the number of hops by which the sign of the gap may be ahead of the change.
  mutating func addGap(
    _ hint: Hint,
    from source: MemberKey,
    _ cause: Gap.Cause,
    lead: Int = 0,
    _ node: borrowing LocalNode
  ) {
    // A push may still be on its way, and for much longer in the queues of a narrow tree.
    let (now, roundTrip) = (node.clock, link.evidence.roundTrip(to: hint.key, node) ?? .zero)
    // The collectors of another zone may push a change before those of this zone do.
    let skew = lead == 0 && node.isFar(source) ? Collector.delay : .zero
    let lag = max(roundTrip.quarter, lead * roundTrip.half) + skew
    let wait = links(to: hint.key, at: now).areFree ? lag : 4 * roundTrip
    let due = cause == .push && !isDetached ? now.advanced(by: wait + Collector.delay.quarter) : now
    pulls.addGap(hint, from: source, cause, at: due, node)
  }

  /// Counts the bytes of pushes that this node has sent or received.
  mutating func recordTraffic(size: Int, _ node: inout LocalNode) {
    if !isDetached, node.phase == .active { link.recordTraffic(size: size, &node) }
  }

  /// Detaches this node, because its link is full.
  mutating func detach(_ network: NetworkHealth, _ node: inout LocalNode) {
    guard !isDetached, node.phase == .active, node.configuration.push == .tree,
      !Mutation.loadNeverDetaches.isEnabled
    else { return }
    node.metrics.detachments += 1
    detachment.begin(now: node.clock)
    pulls.restart(isDetached: true)
    announce(network, &node)
    pull(&node)
  }

  mutating func runRound(_ network: NetworkHealth, _ node: inout LocalNode) {
    link.runRound(&node)
    detached.expire(now: node.clock, node.members)
    detachment.recordBacklog(at: pulls.busyAt)
    if detachment.endIfRecovered(node) {
      link.evidence.restart(now: node.clock)
      pulls.restart(isDetached: false)
      announce(network, &node)
    } else if detachment.allowRenewal(now: node.clock) || isDetached && !detached.contains(node.key)
    {
      announce(network, &node)
    }
    if isDetached { pull(&node) }
  }

  /// Sends the pulls that are due.
  mutating func pull(isDownloading: Bool = false, _ node: inout LocalNode) {
    let neighbors = isDetached ? link.neighbors(node) : []
    let route: Pulls.Route =
      isDownloading && !isDetached
      ? .stream : state(at: node.clock) == .free ? .either : .packets
    pulls.advance(neighbors: neighbors, route: route, detached, &link.evidence, &node)
  }

  /// Handles a delta packet, which may belong to the answer to a pull.
  mutating func handle(_ delta: AntiEntropy.DeltaResult, from peer: MemberKey, now: Instant) {
    if delta.hasProgress { detachment.recordChange(now: now) }
    pulls.handle(
      delta,
      from: peer,
      isPeerDetached: detached.contains(peer),
      &link.evidence,
      now: now
    )
  }

  mutating func handleNotice(of key: MemberKey, milliseconds: UInt32, _ node: inout LocalNode) {
    guard key != node.key, node.members.isLive(key) else { return }
    detached.record(key, for: .milliseconds(UInt64(milliseconds)), now: node.clock)
  }

  /// Repeats this node's notice to a member that has sent it a shared push.
  mutating func remind(_ peer: MemberKey, _ node: inout LocalNode) {
    guard detachment.allowReminder(now: node.clock), let slot = node.members.slot(of: peer) else {
      return
    }
    Trees.send(notice(of: node.key), onlyTo: slot, &node)
  }

  /// Tells all members whether this node is detached.
  private mutating func announce(_ network: NetworkHealth, _ node: inout LocalNode) {
    detached.record(
      node.key,
      for: isDetached ? DetachedMembers.noticeLifetime : .zero,
      now: node.clock
    )
    // Only a lost notice of detachment is followed by reminders.
    let count = isDetached ? 1 : network.treeCount(node)
    Trees(network: network, detached: detached).start(notice(of: node.key), count: count, &node)
  }

  private func notice(of key: MemberKey) -> [UInt8] {
    let time = isDetached ? UInt32(DetachedMembers.noticeLifetime.wholeMilliseconds) : 0
    var bytes: [UInt8] = []
    Signal.detached(milliseconds: time).writePush(of: key, to: &bytes)
    return bytes
  }
}
