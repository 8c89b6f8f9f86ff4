// Starts and drives this node's graceful leave.
extension Engine {
  /// Marks this node as left, and notifies live members until three have acknowledged.
  ///
  /// A `leaveFinished` event follows.
  package mutating func leave(now: Instant) {
    tick(now)
    guard node.phase == .active else {
      node.emit(.leaveFinished(asked: [], acknowledged: []))
      return
    }
    locks.shutDown(&node)
    replication.finishPushes(networkHealth, &node)
    node.phase = .left
    let time = PastInstant(node.clock)
    node.members.update(node.slot) {
      $0.status.state = .left
      $0.departedAt = time
    }
    detector.rings.invalidate(&node)
    liveness.abortAll(&node.streams)
    joins.failAll(.closed, &node)
    node.streams.abortAll(where: \.isUnansweredJoin)
    joins.leaving = Leaving()
    pushStatus(of: node.key)
    advanceLeave()
  }

  mutating func handleLeaveAck(from peer: MemberKey) {
    guard let stream = joins.leaving?.recordAck(from: peer) else { return }
    node.streams.close(stream, .abort)
    advanceLeave()
  }

  mutating func finishLeaveStream(_ id: StreamID) {
    if joins.leaving?.handleStreamClosed(id) == true { advanceLeave() }
  }

  /// Notifies more members if necessary, and ends the leave once it is finished.
  mutating func advanceLeave() {
    if joins.leaving?.advance(&node) == true { joins.leaving = nil }
  }
}
