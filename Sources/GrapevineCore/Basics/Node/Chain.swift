/// The changes and broadcasts that have come from other members.
struct Arrivals: Sendable {
  fileprivate var count: UInt64 = 0
  fileprivate var lastAt: Instant?

  mutating func record(at now: Instant) { (count, lastAt) = (count &+ 1, now) }
}

/// Decides whether a node's writes or broadcasts are steps of a *chain*, and so needn't pause.
///
/// In a chain, each step reacts to another member's last one. A pause would gather nothing, because
/// no further step comes before this one has left.
struct Chain: Sendable {
  /// Positive after a reaction; negative for a few steps after one that a pause has gathered.
  private var length: Int = 0
  /// Grows with each quick reaction, and falls faster with any other step.
  private var certainty: Int = 0
  private var seenCount: UInt64 = 0

  /// The longest time from an arrival to a reaction, and the most arrivals since the last step.
  private static var reaction: (time: TimeAmount, count: UInt64) { (.milliseconds(1), 8) }
  /// The same for a quick reaction, which members that write independently seldom show by chance.
  private static var quickReaction: (time: TimeAmount, count: UInt64) { (.microseconds(300), 3) }
  /// The number of reactions that one step of another kind outweighs.
  private static var penalty: Int { 3 }
  private static var threshold: Int { 6 }

  /// Whether the chain is so certain that it needs no collector, even if it makes the cluster busy.
  var isCertain: Bool { certainty >= Self.threshold }

  /// Records a step, and returns its pause after the last packet, which left at `sentAt`.
  mutating func addStep(pause: TimeAmount, since sentAt: Instant?, _ node: borrowing LocalNode)
    -> TimeAmount
  {
    let count = node.outbox.arrivals.count &- exchange(&seenCount, with: node.outbox.arrivals.count)
    let delay = node.outbox.arrivals.lastAt.map(node.clock.since) ?? .max
    let isQuick = delay < Self.quickReaction.time && count <= Self.quickReaction.count
    let change = isQuick ? Int(min(count, 1)) : -Self.penalty
    certainty = min(max(certainty + change, 0), 2 * Self.threshold)
    guard delay < Self.reaction.time, count <= Self.reaction.count else {
      length = sentAt.map { node.clock.since($0) < pause } == true ? -Self.penalty : 0
      return pause
    }
    if count > 0 { length = min(length + 1, 1) }
    guard length > 0 else { return pause }
    // The further steps of one reaction leave together.
    return count > 0 ? .zero : min(pause, Self.reaction.time)
  }
}
