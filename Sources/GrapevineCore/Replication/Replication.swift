/// Brings each member's keys to all other members.
///
/// Pushes deliver a change at once. Hints and exchanges find what they miss, and pulls fetch it.
/// Flow control keeps all of that within what the link can carry. ``Engine`` decides which members
/// exist, and calls only this type's methods.
struct Replication: Sendable {
  var writes: StatePush
  var antiEntropy: AntiEntropy = AntiEntropy()
  var flow: FlowControl = FlowControl()
  var hints: Hints = Hints()
  var previews: Previews = Previews()

  init(_ node: LocalNode) { writes = StatePush(node) }

  /// Whether this node pulls changes at its own pace, because its link is full.
  var isDetached: Bool { flow.isDetached }

  @inline(__always)
  func trees(_ network: NetworkHealth, _ node: borrowing LocalNode) -> Trees {
    Trees(
      network: network,
      detached: flow.detached,
      link: flow.state(at: node.clock),
      roundTrip: flow.link.evidence.roundTrip
    )
  }
}

// MARK: Timers

extension Replication {
  @inline(__always)
  var nextDue: Instant { min(min(pushesDueAt, hintsDueAt), min(flow.pulls.dueAt, downloadDueAt)) }

  @inline(__always)
  var pushesDueAt: Instant { writes.nextDue }
  var hintsDueAt: Instant { hints.dueAt }

  /// When to check whether a waiting stream may download.
  var downloadDueAt: Instant { antiEntropy.turnDueAt }

  @inline(__always)
  mutating func sendDuePulls(_ node: inout LocalNode) {
    guard node.clock >= flow.pulls.dueAt, !node.isSuperseded else { return }
    if flow.pulls.gaps.count > 0, !antiEntropy.awaitsStream(on: flow.state(at: node.clock), node) {
      flow.pulls.gaps.giveUpStreams(now: node.clock)
    }
    flow.pull(isDownloading: antiEntropy.isDownloading(node), &node)
  }

  mutating func sendHints(
    to observers: [MemberKey],
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    hints.send(to: observers, writes.collector, trees(network, node), &node)
  }

  /// Drops what has waited too long for the rest of a change, and reviews this node's link.
  ///
  /// - Returns: The streams to abort, because the link can't carry them.
  mutating func beginRound(_ network: NetworkHealth, _ node: inout LocalNode) -> [StreamID] {
    // A node that has fallen behind needs these pushes once it has pulled the versions before them.
    antiEntropy.earlySections.expire(before: node.clock - 20 * node.interval)
    antiEntropy.answers.transfers.expire(before: node.clock - 4 * node.interval)
    antiEntropy.answers.parcels.expire(before: node.clock - 4 * node.interval)
    antiEntropy.pieces.expire(before: node.clock - 8 * node.interval)
    writes.offers.expire(before: node.clock - TimeAmount(node.configuration.streamTimeout))
    previews.expire(&node)
    hints.beginRound()
    if network.massFailureStart == nil {
      hints.requests.runRound(flow.state(at: node.clock), &node)
    }
    flow.detachment.recordBacklog(at: writes.upload.limitedAt)
    flow.runRound(network, &node)
    if flow.pulls.gaps.count > 0 { reviewGaps(&node) }
    return antiEntropy.syncs.count > 1 ? reviewDownloads(&node) : []
  }

  /// Repeats the preview, and resumes an upload.
  mutating func endRound(_ network: NetworkHealth, _ node: inout LocalNode) {
    if writes.needsRound { writes.runRound(trees(network, node), &node) }
  }

  /// Reports the replicas that stay behind, and opens a stream for one that packets don't help.
  private mutating func reviewGaps(_ node: inout LocalNode) {
    if antiEntropy.isDownloadingSlowly(node) { flow.pulls.gaps.recordProgress(at: node.clock) }
    // A full link loses packets too, and a stream would add to its load.
    let isLoaded = flow.state(at: node.clock) != .free || !flow.detached.isEmpty
    let patience: TimeAmount =
      !isLoaded
      ? Gap.streamDelay
      : flow.pulls.failures.isPathBroken(at: node.clock) ? .zero : 3 * Gap.streamDelay
    guard let peer = flow.pulls.gaps.review(patience: patience, &node),
      let slot = node.members.slot(of: peer)
    else { return }
    let endpoint = node.members.endpoint(inSlot: slot)
    antiEntropy.requestSync(with: peer, at: endpoint, for: .fallback, &node)
  }

  /// Checks the link while several members download slowly.
  ///
  /// If this node's own changes have to wait, it serves only one member, which serves the others.
  private mutating func reviewDownloads(_ node: inout LocalNode) -> [StreamID] {
    let further = antiEntropy.slowDownloads(node).dropFirst()
    if !further.isEmpty { flow.recordTraffic(size: LinkMonitor.sizePerPing, &node) }
    let isWaiting = flow.isDetached && node.clock.since(writes.upload.limitedAt) < node.interval
    return isWaiting ? Array(further) : []
  }
}

// MARK: The link

extension Replication {
  /// Handles the ack to a ping that measures the link.
  mutating func handleAck(
    _ ack: Ping,
    from peer: MemberKey,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    guard flow.link.handleAck(ack.sequence, from: peer, &node), !isDetached else { return }
    flow.detach(network, &node)
  }
}
