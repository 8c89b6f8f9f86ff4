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
  private var turns: Turns = Turns()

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
    var isQuick = delay < Self.quickReaction.time && count <= Self.quickReaction.count
    // Two members that take turns get more time, for their work or for a busy processor.
    let isTurn = turns.add(isCandidate: count == 1 && delay < pause, pause, sentAt, now: node.clock)
    if isTurn, !isQuick, turns.needsTest { return pause + node.clock.since(sentAt ?? node.clock) }
    isQuick = isQuick || isTurn && delay < Self.reaction.time
    let change = isQuick ? Int(min(count, 1)) : -Self.penalty
    certainty = min(max(certainty + change, 0), 2 * Self.threshold)
    guard isTurn || delay < Self.reaction.time && count <= Self.reaction.count else {
      length = sentAt.map { node.clock.since($0) < pause } == true ? -Self.penalty : 0
      return pause
    }
    if count > 0 { length = min(length + 1, 1) }
    guard length > 0 else { return pause }
    // The further steps of one reaction leave together.
    return count > 0 ? .zero : min(pause, Self.reaction.time)
  }
}

/// Tells two members that take turns from two that merely write at the same pace.
///
/// Only a pause shows the difference: a member that doesn't wait for the other writes again in it.
private struct Turns: Sendable {
  /// The steps that looked like turns; negative for a while after a pause has gathered one.
  private var count: Int = 0
  private var lastStepAt: Instant = .zero

  private static var firstTest: Int { 32 }
  private static var penalty: Int { 1_024 }
  /// The length of a silence that ends a series of steps, in pauses.
  private static var silenceLimit: Int { 10 }

  /// Whether the last turn must pause, which ever fewer do.
  var needsTest: Bool { count >= Self.firstTest && count.nonzeroBitCount == 1 }

  /// Records a step, and returns whether it is a turn.
  mutating func add(isCandidate: Bool, _ pause: TimeAmount, _ sentAt: Instant?, now: Instant)
    -> Bool
  {
    let previous = exchange(&lastStepAt, with: now)
    if now.since(previous) > Self.silenceLimit * pause {
      count = 0
    } else if isCandidate, sentAt ?? .zero < previous {
      count = -Self.penalty
    }
    if isCandidate { count += 1 }
    return isCandidate && count > 0
  }
}
