// Handles delays of packets inside this process, which must not count as the silence of members.
extension Engine {
  /// The addresses of the members that are live and not suspected, and so should answer a dial.
  ///
  /// - Complexity: O(members).
  package var healthyAddresses: Set<Endpoint> {
    let members = node.members
    let slots = (0..<members.count).lazy.filter { members.isLive($0) && !members.isSuspected($0) }
    return Set(slots.map(members.endpoint(inSlot:)))
  }

  /// Records how long packets have waited for a connection, which lengthens timeouts for a while.
  package mutating func recordDialDelay(_ delay: TimeAmount) {
    node.connections.record(delay: delay, interval: node.interval)
  }

  /// Records that the threads that carry this node's bytes haven't run for `length`.
  ///
  /// To other members, such a stall looks like a pause of the process. Call this several times in
  /// each interval while the stall lasts.
  ///
  /// - Returns: Whether the stall is long enough to count as a pause.
  @discardableResult
  package mutating func recordStall(of length: TimeAmount, now: Instant) -> Bool {
    guard recordInputDelay(length, now: now) else { return false }
    locks.handlePause(lateness: length, &node)
    return true
  }

  /// Records that packets and stream bytes may have been waiting unread for `length`.
  ///
  /// A short delay lengthens timeouts for a while. A long one restarts all measurements of silence.
  ///
  /// - Returns: Whether the delay is long.
  @discardableResult
  package mutating func recordInputDelay(_ length: TimeAmount, now: Instant) -> Bool {
    tick(now)
    node.connections.record(delay: min(length, node.minimumPauseLimit), interval: node.interval)
    guard length >= node.minimumPauseLimit, node.members.count > 1, !node.isSuperseded else {
      return false
    }
    detector.resetSilenceTimers(&node)
    detector.challenges.removeAll(&node)
    return true
  }
}
