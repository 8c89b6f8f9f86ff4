/// Detects whether a member supports batched lock requests.
///
/// Earlier releases drop batches without replying, even when they act as relays. While batches go
/// unanswered, the node therefore requests each lock separately, and probes with an empty batch in
/// every round.
struct LockBatchSupport: Sendable {
  /// The member's ``LockBatch/pauseLimit``, or nil until it has sent a batch.
  private(set) var pauseLimit: TimeAmount?
  /// Whether the member must be sent a batch, even if there are no lock requests for it.
  var needsHandshake = false
  /// Whether this node still has to ask the member to reconfirm the locks that the member holds.
  var requestsConfirmation = false

  /// The number of rounds since the member last replied to a batch.
  private var missedRounds = 0
  /// The number of missed rounds in which the member did reply to an unbatched request.
  private var singleReplyRounds = 0

  // State of the current round.
  private(set) var hasSentRequest = false
  private var hasBatchReply = false
  private var hasSingleReply = false

  /// The number of missed rounds after which packet loss is an unlikely explanation.
  private static let missedRoundLimit = 6

  var usesSingleRequests: Bool { missedRounds >= (pauseLimit == nil ? 1 : Self.missedRoundLimit) }

  /// Whether the member replies only to unbatched requests.
  var ignoresBatches: Bool { singleReplyRounds >= Self.missedRoundLimit }

  var isEarlierRelease: Bool { pauseLimit == nil && ignoresBatches }

  var isHandshakeDue: Bool {
    (needsHandshake || requestsConfirmation) && !hasSentRequest && !isEarlierRelease
  }

  /// The part of this state that remains valid after the member is no longer live.
  var afterDeparture: LockBatchSupport {
    var support = LockBatchSupport()
    support.pauseLimit = pauseLimit
    if isEarlierRelease {
      (support.missedRounds, support.singleReplyRounds) = (missedRounds, singleReplyRounds)
    }
    return support
  }

  mutating func recordRequest() { hasSentRequest = true }

  mutating func recordSingleReply() { hasSingleReply = true }

  mutating func record(_ batch: LockBatch<LockRequest>) {
    if pauseLimit == nil { (missedRounds, singleReplyRounds) = (0, 0) }
    pauseLimit = .milliseconds(batch.pauseLimit)
  }

  mutating func record(_ batch: LockBatch<LockReply>) {
    pauseLimit = .milliseconds(batch.pauseLimit)
    (missedRounds, singleReplyRounds, hasBatchReply, needsHandshake) = (0, 0, true, false)
    if batch.requestsConfirmation { requestsConfirmation = false }
  }

  mutating func endRound() {
    if hasSentRequest, !hasBatchReply {
      missedRounds += 1
      if hasSingleReply { singleReplyRounds += 1 }
    }
    (hasSentRequest, hasBatchReply, hasSingleReply) = (false, false, false)
  }
}
