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

  /// Returns how long a missing push may still be on its way.
  func reorderTime(_ node: borrowing LocalNode) -> TimeAmount {
    2 * Collector.delay + node.roundTrip.half + 4 * link.jitter
  }

  /// Returns how long this node waits at least before it repeats a change.
  ///
  /// On a strained link, repeating would only add to the load that has delayed or lost the change.
  func patience(_ node: borrowing LocalNode) -> TimeAmount {
    isDetached ? .zero : link.isStrained(at: node.clock) ? .max : 4 * link.jitter
  }

  /// Counts the bytes of pushes that this node has sent or received.
  mutating func recordPushes(size: Int, _ network: NetworkHealth, _ node: inout LocalNode) {
    guard !isDetached, node.phase == .active else { return }
    if link.recordPushes(size: size, &node) { checkLink(network, &node) }
  }

  /// Returns whether repairs with a peer must not add to the load, because a link may be full.
  func isPaced(with peer: MemberKey, at now: Instant) -> Bool {
    isDetached || detached.contains(peer) || link.isLoaded || link.isStrained(at: now)
  }

  /// Returns what the links allow an answer to a peer.
  func conditions(for peer: MemberKey, _ node: borrowing LocalNode) -> PullAnswers.Conditions {
    PullAnswers.Conditions(
      isPaced: isPaced(with: peer, at: node.clock),
      isScarce: isPaced(with: node.key, at: node.clock)
    )
  }

  /// Detaches this node if its link is full.
  mutating func checkLink(_ network: NetworkHealth, _ node: inout LocalNode) {
    guard !isDetached, link.isFull(at: node.clock), node.phase == .active,
      node.configuration.push == .tree,
      !Mutation.loadNeverDetaches.isEnabled
    else { return }
    node.metrics.detachments += 1
    detachment.begin(now: node.clock)
    pulls.restart(isDetached: true)
    announce(network, &node)
    pull(&node)
  }

  mutating func runRound(_ network: NetworkHealth, _ node: inout LocalNode) {
    link.expire(&node)
    detached.expire(now: node.clock, node.members)
    detachment.recordBacklog(at: pulls.busyAt)
    if detachment.endIfRecovered(node) {
      link.reset(&node)
      pulls.restart(isDetached: false)
      announce(network, &node)
    } else if detachment.allowRenewal(now: node.clock) || isDetached && !detached.contains(node.key)
    {
      announce(network, &node)
    }
    if isDetached { pull(&node) } else { checkLink(network, &node) }
  }

  /// Sends the pulls that are due.
  mutating func pull(isDownloading: Bool = false, _ node: inout LocalNode) {
    if isDetached { link.updateNeighbors(&node) }
    let neighbors = isDetached ? link.neighbors.map(\.key) : []
    let route: Pulls.Route =
      isDownloading && !isDetached
      ? .stream : isPaced(with: node.key, at: node.clock) ? .packets : .either
    pulls.advance(neighbors: neighbors, route: route, detached, &link, &node)
  }

  /// Handles a delta packet, which may belong to the answer to a pull.
  mutating func handle(_ delta: AntiEntropy.DeltaResult, from peer: MemberKey, now: Instant) {
    if delta.hasProgress { detachment.recordChange(now: now) }
    pulls.handle(delta, from: peer, isPeerDetached: detached.contains(peer), &link, now: now)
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
