/// Detects a member whose release has no lock batches, and translates for it.
///
/// Such a release drops batches without replying, even when it acts as a relay. While batches go
/// unanswered, the node therefore requests each lock separately, and sends an empty batch in
/// every round. The lock code outside this file works with batches only.
struct LockDialect: Sendable {
  private var hasSentBatch: Bool = false
  /// The number of rounds since the member last replied to a batch.
  private var missedRounds: Int = 0
  /// The number of missed rounds in which the member did reply to a single request.
  private var singleReplyRounds: Int = 0
  // The replies of the current round.
  private var hasBatchReply: Bool = false
  fileprivate var hasSingleReply: Bool = false

  /// The number of missed rounds after which packet loss is an unlikely explanation.
  private static let missedRoundLimit: Int = 6

  private var usesSingleRequests: Bool {
    missedRounds >= (hasSentBatch ? Self.missedRoundLimit : 1)
  }

  fileprivate var ignoresBatches: Bool { singleReplyRounds >= Self.missedRoundLimit }
  fileprivate var isEarlierRelease: Bool { !hasSentBatch && ignoresBatches }
}

// MARK: Detection

extension LockDialect {
  mutating func recordBatchRequest() {
    if !hasSentBatch { (missedRounds, singleReplyRounds, hasSentBatch) = (0, 0, true) }
  }

  mutating func recordBatchReply() {
    (missedRounds, singleReplyRounds, hasBatchReply, hasSentBatch) = (0, 0, true, true)
  }

  mutating func endRound(hadRequests: Bool) {
    if hadRequests, !hasBatchReply {
      missedRounds += 1
      if hasSingleReply { singleReplyRounds += 1 }
    }
    (hasBatchReply, hasSingleReply) = (false, false)
  }

  /// Forgets the silence of a member that is no longer live.
  mutating func handleDeparture() {
    if !isEarlierRelease { (missedRounds, singleReplyRounds) = (0, 0) }
    endRound(hadRequests: false)
  }
}

// MARK: Sending

extension LockDialect {
  var answersHandshakes: Bool { !isEarlierRelease }

  /// The maximum number of unanswered packets.
  var window: Int { usesSingleRequests ? 64 : 4 }

  func requestsPerPacket(atMost limit: Int) -> Int { usesSingleRequests ? 1 : limit }
  func repliesPerPacket(atMost limit: Int) -> Int { hasSentBatch ? limit : 1 }

  /// Whether the first requests of a round need a handshake, to detect support for batches.
  var needsEmptyBatch: Bool { usesSingleRequests && !isEarlierRelease }

  /// Translates batches; a handshake must come last, because an earlier release closes a stream
  /// that carries one.
  func requests(for batches: [LockBatch<LockRequest>]) -> [Inquiry.Request] {
    guard usesSingleRequests else { return batches.map { .locks($0) } }
    // Every release answers a version request, which tells an earlier release from a silent member.
    let control: [Inquiry.Request] = batches.first?.items == [] ? [.version] : []
    return control + batches.map { batch in batch.items.first.map { .lock($0) } ?? .locks(batch) }
  }

  func reply(for batch: LockBatch<LockReply>) -> Inquiry.Reply {
    hasSentBatch ? .locks(batch) : .lock(batch.items[0])
  }
}

// MARK: Receiving

extension Locks {
  /// Returns whether all live members may be sent an announcement's changes in place of its lists.
  func membersAcceptChanges(_ node: LocalNode) -> Bool {
    !node.livePeers.contains { sessions[$0].dialect.isEarlierRelease }
  }

  /// Modifies a session, and reacts if that changes which release the member seems to run.
  mutating func updateSession<Result>(
    with member: MemberKey,
    _ node: inout LocalNode,
    _ body: (inout LockSession, inout LocalNode) -> Result
  ) -> Result {
    let wasEarlierRelease = sessions[member].dialect.isEarlierRelease
    let result = body(&sessions[member], &node)
    if sessions[member].dialect.isEarlierRelease != wasEarlierRelease {
      if hasRings { node.emit(.peerChanged(node.id)) }
      scheduleHandshake(member, &node)
    }
    return result
  }

  mutating func answer(
    single request: LockRequest,
    to peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    // The peer may have mistaken this node for an earlier release, so send it a batch.
    if node.members.isLive(peer) { scheduleHandshake(peer, &node) }
    let paused = possiblyPausedMembers(for: peer, &node)
    var reply = answer(request, to: peer, pausedHolders: paused, &node)
    // A single reply can't carry a promise, so a promise counts as a grant. Only this node's own
    // claim is known to have failed.
    guard let promise = reply.promise.take(), promise.owner != node.key else { return reply }
    return LockReply(id: reply.id, epoch: max(reply.epoch, promise.epoch), answer: .outbid)
  }

  /// Records a reply outside a batch, which any release could have sent.
  mutating func recordSingleReply(from peer: MemberKey) {
    if sessions[peer].hasSentRequest { sessions[peer].dialect.hasSingleReply = true }
  }

  mutating func handle(
    single reply: LockReply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer) else { return }
    recordSingleReply(from: peer)
    var reply = reply
    if reply.answer == .outbid, let epoch = epoch(of: reply.id) {
      // A single *outbid* may mean only a promise, so wait for a batch if one can still come.
      reply.answer = sessions[peer].dialect.ignoresBatches ? .free : .wait
      (reply.epoch, reply.promise) = (epoch, LockPromise(epoch: reply.epoch, owner: nil))
    }
    handle([reply], sequence, from: peer, &node)
  }
}
