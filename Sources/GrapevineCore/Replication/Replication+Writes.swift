// Pushes this node's own changes, and tells flow control what that has cost.
extension Replication {
  /// Pushes this node's changes after version `base`, at once unless others just left.
  mutating func push(
    since base: Version,
    isUrgent: Bool,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    flow.detachment.recordChange(now: node.clock)
    hints.add(
      node.key,
      writes.cleanRun.isLong(node) ? .cleanPush : .push,
      flow.state(at: node.clock),
      &node
    )
    // The first pings must leave before the change fills the queue. This also counts a change that
    // is only offered.
    flow.recordTraffic(size: Self.sizeOfChanges(since: base, node), &node)
    run(network, &node) { $0.add(since: base, isUrgent: isUrgent, $1, &$2) }
  }

  /// Pushes this node's changes without delay, because a caller waits for their replication.
  mutating func hurry(_ network: NetworkHealth, _ node: inout LocalNode) {
    guard flow.state(at: node.clock) == .free else { return }
    run(network, &node) { $0.flush(isAwaited: true, $1, &$2) }
  }

  /// Sends the pushes that are due.
  mutating func advancePushes(_ network: NetworkHealth, _ node: inout LocalNode) {
    run(network, &node) { $0.advance($1, &$2) }
  }

  /// Pushes all that this node has written or collected, before it leaves.
  mutating func finishPushes(_ network: NetworkHealth, _ node: inout LocalNode) {
    writes.finish(trees(network, node), &node)
  }

  private mutating func run(
    _ network: NetworkHealth,
    _ node: inout LocalNode,
    step: (inout StatePush, Trees, inout LocalNode) -> Void
  ) {
    guard !node.isSuperseded else { return }
    let (trees, before) = (trees(network, node), node.outbox.packets.size)
    step(&writes, trees, &node)
    flow.recordTraffic(size: node.outbox.packets.size - before, &node)
  }

  /// Returns the size of this node's changes, but stops counting once they cause a ping.
  private static func sizeOfChanges(since base: Version, _ node: borrowing LocalNode) -> Int {
    var size: Int = 0
    node.members.state(node.slot).forEach(after: base) { entry in
      size += entry.size
      return size < LinkMonitor.sizePerPing
    }
    return size
  }
}
