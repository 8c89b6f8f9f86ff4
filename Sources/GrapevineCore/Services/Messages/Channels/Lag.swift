/// Decides when a recipient of broadcasts has fallen so far behind that the trees leave it out.
///
/// The push trees skip a *lagging* recipient, and the sender doesn't wait for it. The recipient
/// gets the messages through repairs, at its own pace.
struct Lag: Sendable {
  /// Whether the recipient's last reply was delayed by a queue that other members don't share.
  var isCongested = false
  /// The member whose repairs also serve this recipient; see ``ZoneLeads``.
  var lead: MemberKey?
  /// When the recipient fell behind, and the channel's send offset at that time.
  private var behindSince: (time: Instant, sent: UInt64)?
  private var laggingUntil = Instant.zero
  /// Whether a full channel may drop messages that the recipient lacks; reset when the recipient
  /// catches up.
  private var isOverrun = false

  /// How long a lagging recipient must keep up before it rejoins the push trees.
  private static var probation: TimeAmount { .seconds(2) }

  func isLagging(at now: Instant) -> Bool {
    now < laggingUntil && !Mutation.messageWaitsForSlowest.isEnabled
  }

  mutating func update(isBehind: Bool, sent: UInt64, grace: TimeAmount, at now: Instant) {
    guard isBehind else { return (behindSince, isOverrun) = (nil, false) }
    let since = behindSince ?? (now, sent)
    behindSince = since
    guard isLagging(at: now) || now.since(since.time) >= grace else { return }
    laggingUntil = now.advanced(by: Self.probation)
  }

  /// Keeps a lagging recipient out of the trees while it catches up, even on an idle channel.
  mutating func extendProbation(at now: Instant) {
    if now < laggingUntil { laggingUntil = now.advanced(by: Self.probation) }
  }

  /// Returns whether a full channel may drop messages that the recipient lacks.
  ///
  /// The channel keeps the messages while the recipient sustains three quarters of the send rate.
  /// Waiting then costs the other recipients little, and under heavy load some member is always the
  /// slowest.
  mutating func allowsDropping(lacking: UInt64, sent: UInt64, isStalled: Bool, at now: Instant)
    -> Bool
  {
    guard isLagging(at: now), let behindSince else { return false }
    isOverrun = isOverrun || isStalled || lacking > (sent - behindSince.sent) / 4
    return isOverrun
  }
}
