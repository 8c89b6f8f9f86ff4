/// Lets a lease grow with the delays that this node sees, so that a slow holder keeps its locks.
///
/// A node announces a longer lease well before it relies on it. So every member with a lease knows
/// how long any other lease can last, even after the voters have ended.
struct LeaseLength: Sendable {
  /// The longest recent round or pause, which fades with each round.
  private var delay: TimeAmount = .zero
  /// The time that the requests add to the shortest lease, and the part of it that leases use.
  private var extra: (announced: TimeAmount, used: TimeAmount) = (.zero, .zero)
  private var usableAt: Instant = .never
  /// The longest memory that voters have reported in this round and in the last successful one.
  private var reported: (current: TimeAmount, last: TimeAmount) = (.zero, .zero)

  /// The longest delay that counts, in intervals.
  private static var delayLimit: Int { 2 }

  /// Returns the longest time for which a voter agrees to remember a member.
  static func memoryLimit(_ node: borrowing LocalNode) -> TimeAmount { 1_024 * node.interval }

  func memory(_ node: borrowing LocalNode) -> TimeAmount {
    node.memory(ofLease: Self.shortest(node) + extra.announced)
  }

  /// Returns the time after which every lease that is running now is over.
  func longestMemory(_ node: borrowing LocalNode) -> TimeAmount {
    max(reported.current, reported.last, memory(node))
  }

  /// Returns the length of the lease that a new round gives.
  mutating func beginRound(_ node: borrowing LocalNode) -> TimeAmount {
    let time = min(max(delay, node.roundTrip, node.delayAllowance), Self.delayLimit * node.interval)
    let wanted = node.interval * Int((3 * time).nanoseconds / node.interval.nanoseconds)
    if node.clock >= usableAt { extra.used = extra.announced }
    if wanted > extra.announced { usableAt = .never }
    extra = (wanted, min(extra.used, wanted))
    return Self.shortest(node) + extra.used
  }

  mutating func record(_ memory: TimeAmount, _ node: borrowing LocalNode) {
    reported.current = max(reported.current, min(memory, Self.memoryLimit(node)))
  }

  mutating func recordDelay(_ time: TimeAmount, _ node: borrowing LocalNode) {
    delay = max(delay, min(time, Self.delayLimit * node.interval))
  }

  mutating func recordSuccess(after time: TimeAmount, _ node: borrowing LocalNode) {
    delay = delay - delay / 32
    recordDelay(time, node)
    reported = (.zero, reported.current)
    usableAt = min(usableAt, node.clock.advanced(by: longestMemory(node)))
  }

  /// Starts over after a lease has ended.
  mutating func reset() { (extra.used, usableAt) = (.zero, .never) }

  /// Returns the usual length, plus the pause that a raised `suspicionGrace` allows.
  private static func shortest(_ node: borrowing LocalNode) -> TimeAmount {
    let pause = Mutation.lockIgnoresGrace.isEnabled ? .zero : node.pauseLimit
    return node.leaseLength + (pause - node.minimumPauseLimit)
  }
}
