// What is new here, and how others hear of it: by a push at once, and by early heartbeats.
extension Engine {
  @inline(__always)
  var isFlooded: Bool { push.isFlooded(outlook, node) }

  /// Lets others hear soon that there is something new.
  mutating func noteUpdate(within milliseconds: UInt64? = nil) {
    let outlook = outlook
    heartbeats.hasten(
      within: milliseconds,
      isLossy: outlook.isLossy,
      isFlooded: push.isFlooded(outlook, node),
      &node
    )
  }

  /// Lets heartbeats tell what a push did not.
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

  /// Pushes a member that came to this node first.
  mutating func pushNewcomer(_ key: MemberKey) {
    noteUpdate(after: push.add(newcomer: key, outlook, &node))
  }

  /// Takes a push whose format has been checked: applies it and passes it on, new or not.
  mutating func takePush(
    _ head: PushHead,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.pushPacketsIn += 1
    // Who is known of nobody here must not make this node send to many.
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
    // Updates about this node itself may have made it yield its name.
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
