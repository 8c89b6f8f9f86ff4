// Decides how this node replies to other members' lock requests, and handles their replies.
extension Locks {
  /// Replies to as many requests as fit in one packet; the peer retries the rest.
  mutating func answer(_ batch: [LockRequest], to peer: MemberKey, _ node: inout LocalNode)
    -> [LockReply]
  {
    batch.prefix(node.lockBatchCapacity).map { answer($0, to: peer, &node) }
  }

  private mutating func answer(_ request: LockRequest, to peer: MemberKey, _ node: inout LocalNode)
    -> LockReply
  {
    let id = request.id
    let wait = LockReply(id: id, epoch: request.epoch, answer: .wait)
    guard node.phase == .active, node.members.isLive(peer) else { return wait }
    if let refusal = claims[id]?.refuse(request, of: peer) { return refusal }
    if epoch(of: id) != nil { concede(id, &node) }
    guard request.isHeld || node.clock >= lost.blockedUntil(id) else { return wait }
    let reply = memory.answer(request, of: peer, now: node.clock)
    if reply.answer == .free { voting.recordAgreement(with: peer, node) }
    if claims[id]?.yields(to: request, of: peer, after: reply.answer) == true {
      let backOff = node.interval.eighth + node.random.time(below: node.interval.half)
      suspendClaim(id, until: node.clock.advanced(by: backOff))
    }
    return reply
  }

  mutating func handle(
    _ replies: [LockReply],
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer), let first = replies.first else { return }
    if first.answer != .released { sessions[peer].recordReply() }
    for reply in replies {
      let id = reply.id
      if reply.answer == .released {
        transition(id, &node) { $0.handleRelease(by: peer) }
      } else if claims[id]?.pending.expects(sequence, from: peer, latest: lastSequence) == true {
        transition(id, &node) { $0.handle(reply, from: peer) }
        tryGrant(id, &node)
      }
    }
    if sessions[peer].hasPacketsToSend { nextDue = min(nextDue, node.clock) }
  }
}
