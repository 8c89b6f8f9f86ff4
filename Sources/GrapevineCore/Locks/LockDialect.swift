/// Finds out whether a member understands batches of lock requests.
///
/// Earlier releases drop them without an answer, and so do their relays. So while batches go
/// unanswered, the node asks for each lock singly, and sends an empty batch with each round.
struct LockDialect: Sendable {
  /// The member's ``LockBatch/pauseLimit`` in nanoseconds; nil until a batch of it has arrived.
  private(set) var pauseLimit: UInt64?
  /// Whether the member must get a batch even if no lock waits for it.
  var needsGreeting = false
  /// Whether the member is yet to be asked to confirm its locks with this node.
  var requestsConfirmation = false

  /// The rounds since the last answer to a batch.
  private var missedRounds = 0
  /// Those of them in which the member answered another question.
  private var singleRounds = 0

  // The round under way.
  private(set) var hasAsked = false
  private var hasBatchReply = false
  private var hasSingleReply = false

  /// After this many rounds, packet loss is an unlikely reason for missing answers.
  private static let patience = 6

  var asksSingly: Bool { missedRounds >= (pauseLimit == nil ? 1 : Self.patience) }

  /// Whether single answers are the only ones that arrive.
  var answersSinglyOnly: Bool { singleRounds >= Self.patience }

  var isEarlierRelease: Bool { pauseLimit == nil && answersSinglyOnly }

  var isGreetingDue: Bool {
    (needsGreeting || requestsConfirmation) && !hasAsked && !isEarlierRelease
  }

  /// What stays true of a member that is no longer live.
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
