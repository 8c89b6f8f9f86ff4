// Spreads this node's updates through pushes and early heartbeats.
extension Engine {
  @inline(__always)
  var isFlooded: Bool { statuses.isFlooded(networkHealth, node) }

  /// Schedules early heartbeats, so that peers learn of an update soon.
  mutating func announceUpdate(within limit: TimeAmount? = nil) {
    let network = networkHealth
    heartbeats.announceUpdate(
      within: limit,
      isLossy: network.isLossy,
      isFlooded: statuses.isFlooded(network, node),
      &node
    )
  }

  /// Schedules early heartbeats after a push, and sooner if the push left something out.
  mutating func announceUpdate(after outcome: PushOutcome) {
    switch outcome {
    case .deferred: break
    case .pushed: announceUpdate()
    case .leftToHeartbeats: announceUpdate(within: .milliseconds(10))
    }
  }

  /// Schedules early heartbeats after an update from a peer, unless hints announce it.
  mutating func announceProgress(hasStatus: Bool) {
    if hasStatus || node.configuration.push == .off { announceUpdate() }
  }

  /// Pushes this node's changes after version `base`.
  ///
  /// An urgent change concerns locks or roles. It waits for no collector, and reaches detached
  /// members too.
  mutating func pushOwnState(since base: Version, isUrgent: Bool = false) {
    guard ownVersion > base, !node.isSuperseded else { return }
    if node.outbox.reportsDetails { node.emitOwnChanges(since: base) }
    guard node.configuration.push == .tree, node.members.liveCount > 1 else {
      return announceUpdate(after: .leftToHeartbeats)
    }
    replication.push(since: base, isUrgent: isUrgent, networkHealth, &node)
  }

  /// Pushes a member's status.
  mutating func pushStatus(of key: MemberKey) {
    announceUpdate(after: statuses.add(status: key, networkHealth, &node))
  }

  /// Pushes a new member that contacted this node first.
  mutating func pushNewMember(_ key: MemberKey) {
    announceUpdate(after: statuses.add(newMember: key, networkHealth, &node))
  }
}
