// Collects and holds the pushes of other members, and notices what they lack.
extension Replication {
  /// Collects, holds or forwards a shared push or an offer; returns whether it is any other push.
  mutating func route(
    _ head: PushHeader,
    turn: UInt32?,
    _ bytes: Span<UInt8>,
    changes: WireReader,
    from peer: MemberKey,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) -> Bool {
    if let turn {
      flow.remind(peer, &node)
      guard head.arc != Arc(submittingTo: node.key) else {
        writes.collector.adopt(turn &- 1, now: node.clock)
        guard node.configuration.push == .tree else { return false }
        let sections = copy(bytes, changes.offset..<changes.end)
        writes.collector.add(sections, isLocal: head.isLocal, trees(network, node), &node)
        if flow.detached.contains(peer) { Upload.acknowledge(sections, of: peer, &node) }
        return false
      }
      writes.collector.adopt(turn, now: node.clock)
      if head.isForwardedFromAfar, writes.cleanRun.isLong(node) {
        writes.collector.dropSpare(copy(bytes, changes.offset..<changes.end))
      }
    }
    guard let (key, version) = PushHeader.offer(bytes, changes), node.members.contains(key) else {
      guard let turn else { return true }
      let range = changes.offset..<changes.end
      trees(network, node).forward(bytes, range, turn: turn, after: head, &node)
      return false
    }
    guard Trees.forwards(head, node) else { return false }
    writes.offers.add(key, at: version, head, isShared: turn != nil, now: node.clock)
    return false
  }

  mutating func handleSignal(
    of section: Section,
    _ bytes: Span<UInt8>,
    isShared: Bool,
    from peer: MemberKey,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    switch section.signal {
    case .detached(let milliseconds):
      flow.handleNotice(of: section.key, milliseconds: milliseconds, &node)
    case .preview(let base, let entries):
      previews.add(entries, after: base, bytes, of: section.key, &node)
    case .answer(let number, _):
      guard writes.upload.count > 0, !node.isSuperseded else { break }
      writes.upload.confirm(number, pathTime: flow.link.evidence.pathTime, node)
      writes.continueUpload(trees(network, node), &node)
    case .piece(let piece) where section.state?.end == 0:
      guard let (inner, whole) = assemble(piece, bytes, of: section.key, &node),
        case .preview(let base, let entries) = inner[0].signal
      else { return }
      return previews.add(entries, after: base, whole.span, of: section.key, &node)
    case .hints(let content) where !flow.isDetached:
      var reader = WireReader(content)
      while !reader.isAtEnd, let hint = try? Hint.read(bytes, &reader) {
        guard hint.key != node.key, let slot = node.members.slot(of: hint.key),
          node.members.state(slot).version < hint.version
        else { continue }
        flow.addGap(hint, from: peer, .push, node)
      }
    case .wantsHints: hints.handleRequest(by: peer)
    case .turn, .piece, .hints, .isolation, nil: break
    }
    if isShared, section.key == node.key, let state = section.state {
      writes.recordReturn(of: state.end, now: node.clock)
    }
  }

  /// Records what a pushed section did to its replica.
  mutating func record(
    _ section: Section,
    _ outcome: ApplyResult,
    after head: PushHeader,
    isShared: Bool,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    let isDirect = peer == section.key || head.isForwardedFromAfar && node.isFar(section.key)
    writes.cleanRun.record(section, isDirect: isDirect, isNew: outcome.hasProgress)
    if let state = section.state, section.claim == nil {
      hints.requests.recordPush(of: section.key, state, isNew: outcome.hasProgress, now: node.clock)
    }
    if outcome.hasProgress, section.claim == nil {
      // A piece has made progress only if it has completed its section.
      var size = section.state?.entries.count ?? 0
      if case .piece(let piece) = section.signal { size = piece.totalSize }
      writes.recordChange(size: size, now: node.clock)
      node.outbox.arrivals.record(at: node.clock)
      hints.add(
        section.key,
        writes.cleanRun.isLong(node) ? .cleanPush : .push,
        flow.state(at: node.clock),
        &node
      )
    }
    // A detached node pulls all members in turn anyway.
    if case .hints = section.signal, flow.isDetached { return }
    guard outcome.isBehind, !isShared || !flow.isDetached else { return }
    // On loaded links, the rest of a change may take long. Only a later section proves a loss.
    let isSlow =
      isShared && !section.isOffer && !flow.links(to: section.key, at: node.clock).areFree
    guard let version = outcome.missingBase ?? (isSlow ? nil : section.state?.end ?? 0) else {
      return
    }
    let hint = Hint(key: section.key, version: version)
    // Each piece takes its own path, of up to three hops.
    var lead: Int = 0
    if case .piece = section.signal, outcome.missingBase == nil {
      lead = peer == section.key ? 2 : 1
    }
    flow.addGap(hint, from: peer, section.isOffer ? .offer : .push, lead: lead, node)
  }

  /// Counts the bytes of a received push and of its forwarded copies toward the link's load.
  mutating func recordPush(size: Int, _ node: inout LocalNode) {
    if antiEntropy.earlySections.isBackedUp(node) { flow.link.evidence.recordLoss() }
    flow.recordTraffic(size: size, &node)
  }

  /// Forwards the offers whose changes have arrived.
  mutating func forwardOffers(_ network: NetworkHealth, _ node: inout LocalNode) {
    guard writes.offers.count > 0, !node.isSuperseded else { return }
    writes.offers.forward(turn: writes.collector.turn, trees(network, node), &node)
  }
}
