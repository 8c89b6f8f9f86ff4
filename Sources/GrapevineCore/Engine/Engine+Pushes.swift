// Forwards and applies incoming pushes.
extension Engine {
  /// Applies a validated push, and forwards it even if it contains nothing new.
  mutating func handlePush(
    _ head: PushHeader,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.pushPacketsIn += 1
    let queuedSize = node.outbox.packets.size
    var reader = start
    let turn = PushHeader.readTurn(bytes, &reader)
    // An unknown sender must not be able to make this node fan out packets.
    let isFromMember = node.members.contains(peer)
    let isShared = turn != nil
    if isFromMember,
      replication.route(head, turn: turn, bytes, changes: reader, from: peer, networkHealth, &node)
    {
      statuses.forward(
        head,
        bytes,
        start,
        isShared: isShared,
        replication.trees(networkHealth),
        &node
      )
    }
    var (changeCount, hasStatus) = (0, false)
    var behind: [MemberKey] = []
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      let outcome = applyFromPacket(section, bytes, via: .push, from: peer)
      if outcome.hasProgress { changeCount += 1 }
      hasStatus = hasStatus || section.claim != nil
      if outcome.isBehind { behind.append(section.key) }
      guard isFromMember else { continue }
      if let mark = section.exit { detector.record(mark, of: section.key, &node) }
      replication.handleSignal(of: section, bytes, isShared: isShared, networkHealth, &node)
      if outcome.isBehind {
        replication.recordGap(section, outcome, isShared: isShared, from: peer, node)
      }
    }
    // An update about this node may have made it give up its name.
    guard !node.isSuperseded else { return }
    if !hasStatus, changeCount > 0 || isFromMember && !behind.isEmpty {
      replication.recordChanges(changeCount, size: bytes.count, now: node.clock)
    }
    if changeCount > 0 {
      node.metrics.pushesNew += 1
      node.metrics.pushHopsLast = Int(head.hops)
      hasStatus ? announceUpdate() : announceChange()
    } else if behind.isEmpty {
      heartbeats.recordRepeatedPush()
    }
    guard isFromMember else {
      if !behind.isEmpty { AntiEntropy.pull(behind, from: source, &node) }
      return
    }
    replication.forwardOffers(networkHealth, &node)
    if !hasStatus {
      let size = bytes.count + node.outbox.packets.size - queuedSize
      replication.recordPush(size: size, networkHealth, &node)
    }
    replication.sendDuePulls(&node)
  }
}
