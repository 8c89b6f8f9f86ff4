/// Detects whether a member supports batched lock requests.
///
/// Earlier releases drop batches without replying, even when they act as relays. While batches go
/// unanswered, the node therefore requests each lock separately, and probes with an empty batch in
/// every round.
struct LockDialect: Sendable {
  /// The member's ``LockBatch/pauseLimit`` in nanoseconds, or nil until it has sent a batch.
  private(set) var pauseLimit: UInt64?
  /// Whether the member must be sent a batch, even if there are no lock requests for it.
  var needsGreeting = false
  /// Whether the member still has to be asked to confirm its locks with this node.
  var requestsConfirmation = false

  /// The number of rounds since the member last replied to a batch.
  private var missedRounds = 0
  /// The number of missed rounds in which the member did reply to an unbatched request.
  private var singleRounds = 0

  // State of the current round.
  private(set) var hasAsked = false
  private var hasBatchReply = false
  private var hasSingleReply = false

  /// The number of missed rounds after which packet loss is an unlikely explanation.
  private static let patience = 6

  var asksSingly: Bool { missedRounds >= (pauseLimit == nil ? 1 : Self.patience) }

  /// Whether the member replies only to unbatched requests.
  var answersSinglyOnly: Bool { singleRounds >= Self.patience }

  var isEarlierRelease: Bool { pauseLimit == nil && answersSinglyOnly }

  var isGreetingDue: Bool {
    (needsGreeting || requestsConfirmation) && !hasAsked && !isEarlierRelease
  }

  /// The part of this state that remains valid after the member is no longer live.
  var atRest: LockDialect {
    var dialect = LockDialect()
    dialect.pauseLimit = pauseLimit
    if isEarlierRelease {
      (dialect.missedRounds, dialect.singleRounds) = (missedRounds, singleRounds)
    }
    return dialect
  }

  mutating func recordQuestion() { hasAsked = true }

  mutating func recordSingleReply() { hasSingleReply = true }

  mutating func record(_ batch: LockBatch<LockRequest>) {
    if pauseLimit == nil { (missedRounds, singleRounds) = (0, 0) }
    pauseLimit = batch.pauseLimit.multipliedClamping(1_000_000)
  }

  mutating func record(_ batch: LockBatch<LockReply>) {
    pauseLimit = batch.pauseLimit.multipliedClamping(1_000_000)
    (missedRounds, singleRounds, hasBatchReply, needsGreeting) = (0, 0, true, false)
    if batch.requestsConfirmation { requestsConfirmation = false }
  }

  mutating func endRound() {
    if hasAsked, !hasBatchReply {
      missedRounds += 1
      if hasSingleReply { singleRounds += 1 }
    }
    (hasAsked, hasBatchReply, hasSingleReply) = (false, false, false)
  }
}
