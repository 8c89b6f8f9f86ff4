/// Whether a recipient of broadcasts keeps up with the others.
///
/// One that doesn't is *detached*: the trees leave it out, nobody waits for it, and repairs bring
/// it the messages at its own pace.
struct Lag: Sendable {
  /// Says that its last answer waited in a queue that the other members don't have.
  var isCongested = false
  /// When it fell behind, and what the channel had sent by then.
  private var behindSince: (time: Instant, sent: UInt64)?
  private var detachedUntil = Instant.zero
  /// Says that messages were dropped for it since it fell behind.
  private var isOverrun = false

  /// How long it must keep up before it returns to the trees.
  private static var probation: UInt64 { 2_000_000_000 }

  func isDetached(at now: Instant) -> Bool {
    now < detachedUntil && !PlantedFault.messageWaitsForSlowest.isPlanted
  }

  mutating func update(isBehind: Bool, sent: UInt64, grace: UInt64, at now: Instant) {
    guard isBehind else { return (behindSince, isOverrun) = (nil, false) }
    let since = behindSince ?? (now, sent)
    behindSince = since
    guard isDetached(at: now) || now.since(since.time) >= grace else { return }
    detachedUntil = now.advanced(by: Self.probation)
  }

  /// Keeps it detached while it catches up, which may last longer than the channel sends.
  mutating func recordShortfall(at now: Instant) {
    if now < detachedUntil { detachedUntil = now.advanced(by: Self.probation) }
  }

  /// Says whether a full channel may drop messages that it lacks.
  ///
  /// It may not while the member takes three quarters of the pace: waiting for it costs the others
  /// little, and some member is the slowest in any flood.
  mutating func yieldsRoom(lacking: UInt64, sent: UInt64, isStalled: Bool, at now: Instant) -> Bool
  {
    guard isDetached(at: now), let behindSince else { return false }
    isOverrun = isOverrun || isStalled || lacking > (sent - behindSince.sent) / 4
    return isOverrun
  }
}
