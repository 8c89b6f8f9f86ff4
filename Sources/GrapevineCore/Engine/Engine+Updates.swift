// Spreads this node's updates through pushes and early heartbeats.
extension Engine {
  @inline(__always)
  var isFlooded: Bool { push.isFlooded(networkHealth, node) }

  @inline(__always)
  var trees: Trees {
    Trees(
      network: networkHealth,
      detached: flow.detached,
      hasQueue: flow.link.hasQueue,
      isLoaded: flow.link.isLoaded
    )
  }

  /// Schedules early heartbeats, so that peers learn of an update soon.
  mutating func announceUpdate(within limit: TimeAmount? = nil) {
    let network = networkHealth
    heartbeats.announceUpdate(
      within: limit,
      isLossy: network.isLossy,
      isFlooded: push.isFlooded(network, node),
      &node
    )
  }

  /// Schedules early heartbeats after a push, and sooner if the push left something out.
  mutating func announceUpdate(after outcome: PushOutcome) {
    switch outcome {
    case .deferred: break
    case .pushed: announceUpdate()
    case .leftToHeartbeats: announceUpdate(within: .milliseconds(10))
    }
  }

  /// Schedules early heartbeats after a change of keys.
  ///
  /// In a busy cluster fingerprints always differ, so the heartbeats wait until the changes pause.
  mutating func announceChange() {
    guard writes.isBusy(flow.detached, node) else { return announceUpdate() }
    if !flow.isDetached { heartbeats.announceAfterPause(&node) }
  }

  /// Pushes this node's changes after version `base`.
  ///
  /// An urgent change concerns locks or roles. It waits for no collector, and reaches detached
  /// members too.
  mutating func pushOwnState(since base: Version, isUrgent: Bool = false) {
    guard ownVersion > base, !node.isSuperseded else { return }
    if node.outbox.reportsDetails { node.emitOwnChanges(since: base) }
    flow.detachment.recordChange(now: node.clock)
    let size = node.members.liveCount > 1 ? sizeOfChanges(since: base) : 0
    if size >= LinkMonitor.burstChangeSize, flow.link.hasUnmeasuredNeighbor(node) {
      // Measure the base round trip before this change fills the queue.
      measureLink()
    }
    pushChanges { $0.add(since: base, isUrgent: isUrgent, $1, &$2) }
    // An offer is small, but the pulls and streams that follow it aren't.
    if size > node.configuration.maximumPacketSize { measureLink() }
  }

  /// Returns the size of this node's changes, but stops counting once they exceed a packet.
  private func sizeOfChanges(since base: Version) -> Int {
    var size: Int = 0
    let limit = node.configuration.maximumPacketSize
    node.members.state(node.slot).forEach(after: base) { entry in
      size += entry.size
      return size <= limit
    }
    return size
  }

  private mutating func measureLink() {
    flow.recordPushes(size: LinkMonitor.sizePerPing, networkHealth, &node)
  }

  /// Runs a step of ``StatePush``, and tells heartbeats and flow control what it has sent.
  mutating func pushChanges(_ step: (inout StatePush, Trees, inout LocalNode) -> PushOutcome) {
    guard !node.isSuperseded else { return }
    let (trees, before) = (trees, node.outbox.packets.size)
    let outcome = step(&writes, trees, &node)
    flow.recordPushes(size: node.outbox.packets.size - before, trees.network, &node)
    outcome == .pushed ? announceChange() : announceUpdate(after: outcome)
  }

  /// Pushes a member's status.
  mutating func pushStatus(of key: MemberKey) {
    announceUpdate(after: push.add(status: key, networkHealth, &node))
  }

  /// Pushes a new member that contacted this node first.
  mutating func pushNewMember(_ key: MemberKey) {
    announceUpdate(after: push.add(newMember: key, networkHealth, &node))
  }

  @inline(__always)
  mutating func sendDuePulls() {
    guard node.clock >= flow.pulls.dueAt, !node.isSuperseded else { return }
    flow.pull(isDownloading: antiEntropy.isDownloading(node), &node)
  }

  /// Drops what has waited too long for the rest of a change, and reviews this node's link.
  mutating func runReplicationRound() {
    // A node that has fallen behind needs these pushes once it has pulled the versions before them.
    antiEntropy.earlySections.expire(before: node.clock - 20 * node.interval)
    antiEntropy.answers.expire(before: node.clock - 4 * node.interval)
    antiEntropy.pieces.expire(before: node.clock - 8 * node.interval)
    writes.offers.expire(before: node.clock - TimeAmount(node.configuration.streamTimeout))
    antiEntropy.previews.expire(&node)
    flow.detachment.recordBacklog(at: writes.upload.limitedAt)
    flow.runRound(networkHealth, &node)
    if exchange(&flow.pulls.needsStream, with: false) { fallBackToStream() }
    if antiEntropy.syncs.count > 1 { reviewDownloads() }
    if writes.needsRound { writes.runRound(trees, &node) }
  }

  /// Opens a stream to a random member, so that many nodes don't turn to one overloaded writer.
  private mutating func fallBackToStream() {
    guard let slot = node.randomLiveMember() else { return }
    let (peer, endpoint) = (node.members.key(inSlot: slot), node.members.endpoint(inSlot: slot))
    antiEntropy.requestSync(with: peer, at: endpoint, for: .fallback, &node)
  }

  /// Checks the link while several members download slowly.
  ///
  /// If this node's own changes have to wait, it serves only one member, which serves the others.
  private mutating func reviewDownloads() {
    let further = antiEntropy.slowDownloads(node).dropFirst()
    if !further.isEmpty { measureLink() }
    guard flow.isDetached, node.clock.since(writes.upload.limitedAt) < node.interval else { return }
    for stream in further { fail(stream, .interrupted, .abort) }
  }
}
