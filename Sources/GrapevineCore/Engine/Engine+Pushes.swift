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
    let (isShared, network) = (turn != nil, networkHealth)
    if isFromMember,
      replication.route(head, turn: turn, bytes, changes: reader, from: peer, network, &node)
    {
      statuses.forward(head, bytes, start, replication.trees(network, node), &node)
    }
    var (hasProgress, hasStatus, hasCheckedMark) = (false, false, false)
    var behind: [MemberKey] = []
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      let outcome = applyFromPacket(section, bytes, via: .push, from: peer)
      hasProgress = hasProgress || outcome.hasProgress
      hasStatus = hasStatus || section.claim != nil
      if outcome.isBehind { behind.append(section.key) }
      guard isFromMember else { continue }
      if let mark = section.exit { detector.record(mark, of: section.key, &node) }
      hasCheckedMark = hasCheckedMark || section.exit?.isChecked == true
      replication.handleSignal(of: section, bytes, isShared: isShared, from: peer, network, &node)
      replication.record(section, outcome, after: head, isShared: isShared, from: peer, &node)
    }
    // An update about this node may have made it give up its name.
    guard !node.isSuperseded else { return }
    if hasProgress {
      node.metrics.pushesNew += 1
      node.metrics.pushHopsLast = Int(head.hops)
      announceProgress(hasStatus: hasStatus)
      // No second copy follows, and its absence must not pass for a loss.
      if hasCheckedMark { heartbeats.recordRepeatedPush() }
    } else if hasStatus, behind.isEmpty {
      heartbeats.recordRepeatedPush()
    }
    guard isFromMember else {
      if !behind.isEmpty { AntiEntropy.pull(behind, from: source, &node) }
      return
    }
    replication.forwardOffers(network, &node)
    if !hasStatus {
      let size = bytes.count + node.outbox.packets.size - queuedSize
      replication.recordPush(size: size, &node)
    }
    replication.sendDuePulls(&node)
  }
}
