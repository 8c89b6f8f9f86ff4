/// The reason why the engine has taken a lock from its user.
package enum LockLoss: String, Sendable {
  case paused = "the process was paused for too long"
  case contested = "another node has taken the lock, or may have"
  case mute = "no member hears this node"
  case newGeneration = "the node had to take a new generation"
  case leaseExpired = "the node no longer reaches a majority"
  case stopped = "the node has left or lost its name"
}

/// Blocks all claims to the locks that this node has lost, while their work may still be running.
struct LostLocks: Sendable {
  /// The earliest and the latest end of each block.
  private var blocks: [LockID: ClosedRange<Instant>] = [:]

  func blockedUntil(_ id: LockID) -> Instant { blocks[id]?.upperBound ?? .zero }

  mutating func add(_ id: LockID, _ loss: LockLoss, drain: TimeAmount, _ node: inout LocalNode) {
    guard !Mutation.majoritySkipsStop.isEnabled else { return }
    // The winner of a contest may not be live in every member's view yet.
    let minimum = loss == .contested ? 2 * node.interval : node.stopPeriod
    let maximum = Mutation.lockSkipsDrain.isEnabled ? minimum : max(minimum, drain)
    blocks[id] = node.clock.advanced(by: minimum)...node.clock.advanced(by: maximum)
  }

  /// Shortens a block to its minimum, and returns its new end.
  mutating func endWork(on id: LockID) -> Instant? {
    guard let end = blocks[id]?.lowerBound else { return nil }
    blocks[id] = end...end
    return end
  }

  mutating func expire(_ id: LockID, now: Instant) {
    guard blockedUntil(id) <= now, blocks.removeValue(forKey: id) != nil else { return }
    blocks.releaseSpareCapacity()
  }
}
