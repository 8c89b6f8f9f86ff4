// Spreads updates through pushes and early heartbeats, and applies and forwards incoming pushes.
extension Engine {
  @inline(__always)
  var isFlooded: Bool { push.isFlooded(outlook, node) }

  /// Schedules early heartbeats, so that peers learn of an update soon.
  mutating func noteUpdate(within milliseconds: UInt64? = nil) {
    let outlook = outlook
    heartbeats.hasten(
      within: milliseconds,
      isLossy: outlook.isLossy,
      isFlooded: push.isFlooded(outlook, node),
      &node
    )
  }

  /// Schedules early heartbeats after a push, and sooner if the push left something out.
  mutating func noteUpdate(after outcome: TreePush.Outcome) {
    switch outcome {
    case .waits: break
    case .pushed: noteUpdate()
    case .leftOver: noteUpdate(within: 10)
    }
  }

  /// Pushes this node's changes after version `base`.
  mutating func pushOwnState(since base: Version) {
    guard ownVersion > base else { return }
    if node.outbox.reportsDetails { node.tellOwnChanges(since: base) }
    noteUpdate(after: push.add(ownStateSince: base, outlook, &node))
  }

  /// Pushes a member's status.
  mutating func pushStatus(of key: MemberKey) {
    noteUpdate(after: push.add(status: key, outlook, &node))
  }

  /// Pushes a new member that contacted this node first.
  mutating func pushNewcomer(_ key: MemberKey) {
    noteUpdate(after: push.add(newcomer: key, outlook, &node))
  }

  /// Applies a validated push, and forwards it even if it contains nothing new.
  mutating func takePush(
    _ head: PushHead,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.pushPacketsIn += 1
    // An unknown sender must not be able to make this node fan out packets.
    let isFromMember = node.members.contains(peer)
    if isFromMember {
      push.forward(head, bytes, start, lossAt: detector.lossAt(node.members), &node)
    }
    var reader = start
    var hasProgress = false
    var behind: [MemberKey] = []
    while !reader.isAtEnd {
      guard let section = try? Section.reread(bytes, &reader) else { break }
      let outcome = apply(section, bytes, by: .push, from: peer)
      if let mark = section.exit, isFromMember { detector.record(mark, of: section.key, &node) }
      hasProgress = hasProgress || outcome.hasProgress
      let end = section.state?.end ?? 0
      if outcome.isBehind, antiEntropy.pulls.mayPull(section.key, end: end, now: node.clock) {
        behind.append(section.key)
      }
    }
    // An update about this node may have made it give up its name.
    guard !node.isSilent else { return }
    if hasProgress {
      node.metrics.pushesNew += 1
      node.metrics.pushHopsLast = Int(head.hops)
      noteUpdate()
    } else if behind.isEmpty {
      heartbeats.recordRepeatedPush()
    }
    if !behind.isEmpty { AntiEntropy.pull(behind, from: source, &node) }
  }
}
