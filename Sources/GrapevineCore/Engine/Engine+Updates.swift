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

  /// Schedules early heartbeats after a change of keys.
  ///
  /// In a busy cluster fingerprints always differ, so the heartbeats wait until the changes pause.
  mutating func announceChange() {
    guard replication.isBusy(node) else { return announceUpdate() }
    if !replication.isDetached { heartbeats.announceAfterPause(&node) }
  }

  mutating func announceChange(after outcome: PushOutcome) {
    outcome == .pushed ? announceChange() : announceUpdate(after: outcome)
  }

  /// Pushes this node's changes after version `base`.
  ///
  /// An urgent change concerns locks or roles. It waits for no collector, and reaches detached
  /// members too.
  mutating func pushOwnState(since base: Version, isUrgent: Bool = false) {
    guard ownVersion > base, !node.isSuperseded else { return }
    if node.outbox.reportsDetails { node.emitOwnChanges(since: base) }
    let network = networkHealth
    let size = replication.recordOwnChanges(since: base, network, &node)
    announceChange(after: replication.push(since: base, isUrgent: isUrgent, network, &node))
    // An offer is small, but the pulls and streams that follow it aren't.
    if size > node.configuration.maximumPacketSize { replication.measureLink(network, &node) }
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
