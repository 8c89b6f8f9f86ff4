/// Falls back to single lock requests while a member's batches go unanswered.
///
/// A large packet is lost more easily than a small one. The node then requests each lock
/// separately, and sends an empty batch in every round, whose reply ends the fallback. The lock
/// code outside this file works with batches only.
struct LockDialect: Sendable {
  /// Whether any batch has arrived from the member.
  private var hasSentBatch: Bool = false
  /// The number of rounds since the member last replied to a batch.
  private var missedRounds: Int = 0
  /// Whether the member has replied to a batch in the current round.
  private var hasBatchReply: Bool = false

  /// The number of missed rounds before the fallback, once a batch has arrived.
  private static let missedRoundLimit: Int = 6

  var usesSingleRequests: Bool { missedRounds >= (hasSentBatch ? Self.missedRoundLimit : 1) }
}

// MARK: Detection

extension LockDialect {
  mutating func recordBatchRequest() {
    if !hasSentBatch { (missedRounds, hasSentBatch) = (0, true) }
  }

  mutating func recordBatchReply() { (missedRounds, hasBatchReply, hasSentBatch) = (0, true, true) }

  mutating func endRound(hadRequests: Bool) {
    if hadRequests, !hasBatchReply { missedRounds += 1 }
    hasBatchReply = false
  }

  /// Forgets the silence of a member that is no longer live.
  mutating func handleDeparture() { (missedRounds, hasBatchReply) = (0, false) }
}

// MARK: Sending

extension LockDialect {
  /// The maximum number of unanswered packets.
  var window: Int { usesSingleRequests ? 64 : 4 }

  func requestsPerPacket(atMost limit: Int) -> Int { usesSingleRequests ? 1 : limit }

  func request(for batch: LockBatch<LockRequest>) -> Inquiry.Request {
    if usesSingleRequests, let item = batch.items.first { .lock(item) } else { .locks(batch) }
  }
}

// MARK: Receiving

extension Locks {
  mutating func answer(
    single request: LockRequest,
    to peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    // The peer's batches have gone unanswered, so send it one.
    if node.members.isLive(peer) { scheduleHandshake(peer, &node) }
    let paused = possiblyPausedMembers(for: peer, &node)
    var reply = answer(request, to: peer, pausedHolders: paused, &node)
    // A single reply can't carry a promise, so a promise counts as a grant. Only this node's own
    // claim is known to have failed.
    guard let promise = reply.promise.take(), promise.owner != node.key else { return reply }
    return LockReply(id: reply.id, epoch: max(reply.epoch, promise.epoch), answer: .outbid)
  }

  mutating func handle(
    single reply: LockReply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    var reply = reply
    // To a holder, a single *outbid* may mean only a promise, so it waits for a batch.
    if reply.answer == .outbid, epoch(of: reply.id) != nil { reply.answer = .wait }
    handle([reply], sequence, from: peer, &node)
  }
}
