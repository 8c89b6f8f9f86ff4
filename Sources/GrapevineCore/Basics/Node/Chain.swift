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
  /// The reactions in a row; negative after a step that a pause has gathered.
  private var length: Int = 0
  private var seenCount: UInt64 = 0

  /// The longest time from an arrival to a reaction.
  private static var reactionTime: TimeAmount { .milliseconds(1) }
  /// The most arrivals between two steps of one node; more mean that members write independently.
  private static var arrivalLimit: UInt64 { 8 }
  /// The number of reactions in a row that are unlikely to be chance.
  private static var certainLength: Int { 3 }

  /// Whether the chain is so long that it needs no collector, even if it makes the cluster busy.
  var isLong: Bool { length >= Self.certainLength }

  /// Records a step, and returns its pause after the last packet, which left at `sentAt`.
  mutating func addStep(pause: TimeAmount, since sentAt: Instant?, _ node: borrowing LocalNode)
    -> TimeAmount
  {
    let count = node.outbox.arrivals.count &- exchange(&seenCount, with: node.outbox.arrivals.count)
    guard let lastAt = node.outbox.arrivals.lastAt, node.clock.since(lastAt) < Self.reactionTime,
      count <= Self.arrivalLimit
    else {
      length = sentAt.map { node.clock.since($0) < pause } == true ? -Self.certainLength : 0
      return pause
    }
    if count > 0 { length = min(length + 1, Self.certainLength) }
    guard length > 0 else { return pause }
    // The further steps of one reaction leave together.
    return count > 0 ? .zero : min(pause, Self.reactionTime)
  }
}
