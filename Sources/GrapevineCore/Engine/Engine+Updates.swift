// Spreads updates through pushes and early heartbeats, and applies and forwards incoming pushes.
extension Engine {
  @inline(__always)
  var isFlooded: Bool { push.isFlooded(networkHealth, node) }

  /// Schedules early heartbeats, so that peers learn of an update soon.
  mutating func announceUpdate(within limit: TimeAmount? = nil) {
    let network = networkHealth
    heartbeats.announceUpdate(
      within: limit,
      isLossy: network.isLossy,
      isFlooded: push.isFlooded(network, node),
      &node
    )
  }

  /// Schedules early heartbeats after a push, and sooner if the push left something out.
  mutating func announceUpdate(after outcome: TreePush.Outcome) {
    switch outcome {
    case .deferred: break
    case .pushed: announceUpdate()
    case .leftToHeartbeats: announceUpdate(within: .milliseconds(10))
    }
  }

  /// Pushes this node's changes after version `base`.
  mutating func pushOwnState(since base: Version) {
    guard ownVersion > base else { return }
    if node.outbox.reportsDetails { node.emitOwnChanges(since: base) }
    announceUpdate(after: push.add(ownStateSince: base, networkHealth, &node))
  }

  /// Pushes a member's status.
  mutating func pushStatus(of key: MemberKey) {
    announceUpdate(after: push.add(status: key, networkHealth, &node))
  }

  /// Pushes a new member that contacted this node first.
  mutating func pushNewMember(_ key: MemberKey) {
    announceUpdate(after: push.add(newMember: key, networkHealth, &node))
  }

  /// Applies a validated push, and forwards it even if it contains nothing new.
  mutating func handlePush(
    _ head: PushHeader,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.pushPacketsIn += 1
    // An unknown sender must not be able to make this node fan out packets.
    let isFromMember = node.members.contains(peer)
    if isFromMember {
      push.forward(head, bytes, start, lossAt: detector.massFailureStart(node.members), &node)
    }
    var reader = start
    var hasProgress = false
    var behind: [MemberKey] = []
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      let outcome = apply(section, bytes, via: .push, from: peer)
      if let mark = section.exit, isFromMember { detector.record(mark, of: section.key, &node) }
      hasProgress = hasProgress || outcome.hasProgress
      let end = section.state?.end ?? 0
      if outcome.isBehind, antiEntropy.pulls.allowPull(section.key, end: end, now: node.clock) {
        behind.append(section.key)
      }
    }
    // An update about this node may have made it give up its name.
    guard !node.isSuperseded else { return }
    if hasProgress {
      node.metrics.pushesNew += 1
      node.metrics.pushHopsLast = Int(head.hops)
      announceUpdate()
    } else if behind.isEmpty {
      heartbeats.recordRepeatedPush()
    }
    if !behind.isEmpty { AntiEntropy.pull(behind, from: source, &node) }
  }
}
