// How a node leaves.
extension Engine {
  /// Marks this node as left and tells live members until three have acknowledged it;
  /// `leaveFinished` follows.
  package mutating func leave(now: Instant) {
    tick(now)
    guard node.phase == .active else {
      node.tell(.leaveFinished(asked: [], acknowledged: []))
      return
    }
    locks.giveUp(&node)
    node.phase = .left
    let time = PastInstant(node.clock)
    node.members.update(node.slot) {
      $0.status.verdict = .left
      $0.verdictSince = time
    }
    detector.rings.invalidate(&node)
    liveness.abortAll(&node)
    joins.endAll(.closed, &node)
    node.streams.abortAll(where: \.isUnansweredJoin)
    joins.leaving = Leaving()
    pushStatus(of: node.key)
    advanceLeave()
  }

  mutating func finishLeaveStream(_ id: StreamID) {
    if joins.leaving?.noteEnded(id) == true { advanceLeave() }
  }

  /// Tells others that this node leaves, until enough have acknowledged it.
  mutating func advanceLeave() {
    if joins.leaving?.advance(&node) == true { joins.leaving = nil }
  }
}
