/// Brings each member's keys to all other members.
///
/// Pushes deliver a change at once, and anti-entropy repairs what they miss. Flow control keeps
/// both within what the link can carry. ``Engine`` decides which members exist, and calls only this
/// type's methods.
struct Replication: Sendable {
  var writes: StatePush
  var antiEntropy: AntiEntropy = AntiEntropy()
  var flow: FlowControl = FlowControl()
  var previews: Previews = Previews()

  init(_ node: LocalNode) { writes = StatePush(node) }

  /// Whether this node pulls changes at its own pace, because its link is full.
  var isDetached: Bool { flow.isDetached }

  /// Returns whether the cluster changes too often for lone pushes, or some link is full.
  func isBusy(_ node: borrowing LocalNode) -> Bool { writes.isBusy(flow.detached, node) }

  @inline(__always)
  func trees(_ network: NetworkHealth) -> Trees {
    Trees(
      network: network,
      detached: flow.detached,
      hasQueue: flow.link.hasQueue,
      isLoaded: flow.link.isLoaded
    )
  }
}

// MARK: Timers

extension Replication {
  @inline(__always)
  func nextDue(_ node: borrowing LocalNode) -> Instant {
    min(pushesDueAt(node), flow.pulls.dueAt, downloadDueAt)
  }

  @inline(__always)
  func pushesDueAt(_ node: borrowing LocalNode) -> Instant { writes.nextDue(node) }

  /// When to check whether a waiting stream may download.
  var downloadDueAt: Instant { antiEntropy.turnDueAt }

  @inline(__always)
  mutating func sendDuePulls(_ node: inout LocalNode) {
    guard node.clock >= flow.pulls.dueAt, !node.isSuperseded else { return }
    flow.pull(isDownloading: antiEntropy.isDownloading(node), &node)
  }

  /// Drops what has waited too long for the rest of a change, and reviews this node's link.
  ///
  /// - Returns: The streams to abort, because the link can't carry them.
  mutating func beginRound(_ network: NetworkHealth, _ node: inout LocalNode) -> [StreamID] {
    // A node that has fallen behind needs these pushes once it has pulled the versions before them.
    antiEntropy.earlySections.expire(before: node.clock - 20 * node.interval)
    antiEntropy.answers.expire(before: node.clock - 4 * node.interval)
    antiEntropy.pieces.expire(before: node.clock - 8 * node.interval)
    writes.offers.expire(before: node.clock - TimeAmount(node.configuration.streamTimeout))
    previews.expire(&node)
    flow.detachment.recordBacklog(at: writes.upload.limitedAt)
    flow.runRound(network, &node)
    if exchange(&flow.pulls.needsStream, with: false) { fallBackToStream(&node) }
    return antiEntropy.syncs.count > 1 ? reviewDownloads(network, &node) : []
  }

  /// Repeats the preview, and resumes an upload.
  mutating func endRound(_ network: NetworkHealth, _ node: inout LocalNode) {
    if writes.needsRound { writes.runRound(trees(network), &node) }
  }

  /// Opens a stream to a random member, so that many nodes don't turn to one overloaded writer.
  private mutating func fallBackToStream(_ node: inout LocalNode) {
    guard let slot = node.randomLiveMember() else { return }
    let (peer, endpoint) = (node.members.key(inSlot: slot), node.members.endpoint(inSlot: slot))
    antiEntropy.requestSync(with: peer, at: endpoint, for: .fallback, &node)
  }

  /// Checks the link while several members download slowly.
  ///
  /// If this node's own changes have to wait, it serves only one member, which serves the others.
  private mutating func reviewDownloads(_ network: NetworkHealth, _ node: inout LocalNode)
    -> [StreamID]
  {
    let further = antiEntropy.slowDownloads(node).dropFirst()
    if !further.isEmpty { measureLink(network, &node) }
    let isWaiting = flow.isDetached && node.clock.since(writes.upload.limitedAt) < node.interval
    return isWaiting ? Array(further) : []
  }
}

// MARK: The link

extension Replication {
  /// Pings a neighbor, unless this node has just done so.
  mutating func measureLink(_ network: NetworkHealth, _ node: inout LocalNode) {
    flow.recordPushes(size: LinkMonitor.sizePerPing, network, &node)
  }

  /// Handles the ack to a ping that measures the link.
  mutating func handleAck(
    _ ack: Ping,
    from peer: MemberKey,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    flow.link.handleAck(ack.sequence, from: peer, &node)
    flow.checkLink(network, &node)
  }
}
