// Pushes this node's own changes, and tells flow control what that has cost.
extension Replication {
  /// Prepares the link for this node's changes after version `base`, and returns their size.
  mutating func recordOwnChanges(
    since base: Version,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) -> Int {
    flow.detachment.recordChange(now: node.clock)
    let size = node.members.liveCount > 1 ? Self.sizeOfChanges(since: base, node) : 0
    if size >= LinkMonitor.burstChangeSize, flow.link.hasUnmeasuredNeighbor(node) {
      // Measure the base round trip before this change fills the queue.
      measureLink(network, &node)
    }
    return size
  }

  /// Pushes this node's changes after version `base`, at once unless others just left.
  mutating func push(
    since base: Version,
    isUrgent: Bool,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) -> PushOutcome {
    run(network, &node) { $0.add(since: base, isUrgent: isUrgent, $1, &$2) }
  }

  /// Sends the pushes that are due.
  mutating func advancePushes(_ network: NetworkHealth, _ node: inout LocalNode) -> PushOutcome {
    let patience = flow.patience(node)
    flow.link.recordLostPushes(writes.submissions.overduePacketCount(node))
    return run(network, &node) { $0.advance(patience: patience, $1, &$2) }
  }

  /// Pushes all that this node has written or collected, before it leaves.
  mutating func finishPushes(_ network: NetworkHealth, _ node: inout LocalNode) {
    writes.finish(trees(network), &node)
  }

  private mutating func run(
    _ network: NetworkHealth,
    _ node: inout LocalNode,
    step: (inout StatePush, Trees, inout LocalNode) -> PushOutcome
  ) -> PushOutcome {
    guard !node.isSuperseded else { return .deferred }
    let (trees, before) = (trees(network), node.outbox.packets.size)
    let outcome = step(&writes, trees, &node)
    flow.recordPushes(size: node.outbox.packets.size - before, network, &node)
    return outcome
  }

  /// Returns the size of this node's changes, but stops counting once they exceed a packet.
  private static func sizeOfChanges(since base: Version, _ node: borrowing LocalNode) -> Int {
    var size: Int = 0
    let limit = node.configuration.maximumPacketSize
    node.members.state(node.slot).forEach(after: base) { entry in
      size += entry.size
      return size <= limit
    }
    return size
  }
}
