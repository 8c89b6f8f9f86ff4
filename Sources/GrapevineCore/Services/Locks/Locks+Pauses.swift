// Decides how long a holder can be paused, and how long other nodes must allow for such a pause.
extension Locks {
  /// Returns whether a pause of `lateness` is too short for any member to have declared this node
  /// down.
  func survivesPause(_ lateness: TimeAmount, _ node: LocalNode) -> Bool {
    if lateness < node.minimumPauseLimit || Mutation.lockOutlastsPause.isEnabled {
      return true
    }
    guard lateness < node.pauseLimit, !Mutation.lockIgnoresGrace.isEnabled else { return false }
    return node.livePeers.allSatisfy { lateness < sessions[$0].handshake.pauseLimit ?? .zero }
  }

  mutating func handlePause(lateness: TimeAmount, _ node: inout LocalNode) {
    guard lateness >= node.minimumPauseLimit else { return }
    // Restart the listening period: the operating system may have dropped requests during the
    // pause.
    grace.listeningSince = node.clock
    guard !survivesPause(lateness, node) else { return }
    // A node without other members has no updates to wait for, so it needs no grace period.
    if node.members.count > 1 { beginGrace(&node) }
    // The node may have been cut off meanwhile.
    if minority.isEndless { minority.requireRollCall(now: node.clock) }
    dropHeldLocks(.paused, &node)
  }

  /// Returns the suspected members that may still hold locks after `peer` has declared them down.
  ///
  /// Such a member has a longer pause limit than `peer`. It has checked the pause limits of all
  /// members that it knows, but `peer` may have joined since that check.
  mutating func possiblyPausedMembers(for peer: MemberKey, _ node: inout LocalNode)
    -> [MemberKey]
  {
    guard node.pauseLimit > node.minimumPauseLimit else { return [] }
    // Pause limits are transmitted in whole milliseconds.
    let limit = max(node.minimumPauseLimit, sessions[peer].handshake.pauseLimit ?? .zero)
    guard node.pauseLimit.wholeMilliseconds > limit.wholeMilliseconds else { return [] }
    let candidates = node.livePeers.filter {
      $0 != peer && sessions[$0].handshake.pauseLimit ?? .zero > limit
    }
    for member in candidates {
      guard let slot = node.members.slot(of: member), node.members.isSuspected(slot) else {
        continue
      }
      sessions[member].presumedPausedUntil = node.clock.advanced(by: 3 * node.interval)
    }
    return candidates.filter { sessions[$0].presumedPausedUntil > node.clock }
  }

  /// Returns whether this node has listened for long enough to have heard from every holder.
  ///
  /// A holder that is still silent must have been paused for longer than any member allows.
  func hasHeardAllHolders(_ node: LocalNode) -> Bool {
    hasListened(for: longestPauseLimit(node), node)
  }

  private func hasListened(for pauseLimit: TimeAmount, _ node: LocalNode) -> Bool {
    node.clock >= grace.listeningSince.advanced(by: pauseLimit).advanced(by: 2 * node.interval)
  }

  private func longestPauseLimit(_ node: LocalNode) -> TimeAmount {
    node.livePeers.reduce(node.pauseLimit) {
      max($0, sessions[$1].handshake.pauseLimit ?? .zero)
    }
  }

  /// Returns whether a member that appears dead may be a paused holder that never contacted this
  /// node.
  func mayMissPausedHolder(_ node: LocalNode) -> Bool {
    let limit = longestPauseLimit(node)
    return limit.wholeMilliseconds > node.pauseLimit.wholeMilliseconds
      && !hasListened(for: limit, node)
  }
}
