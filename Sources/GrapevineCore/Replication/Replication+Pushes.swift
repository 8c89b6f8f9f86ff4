// Collects and holds the pushes of other members, and notices what they lack.
extension Replication {
  /// Collects a submission or holds an offer, and returns whether any other push must be forwarded.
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
        writes.collector.adopt(turn &- 1)
        guard node.configuration.push == .tree else { return false }
        let sections = copy(bytes, changes.offset..<changes.end)
        writes.collector.add(sections, trees(network), &node)
        if flow.detached.contains(peer) { Upload.acknowledge(sections, of: peer, &node) }
        return false
      }
      // A collector of an older release sends no receipt, but the submission itself.
      if writes.upload.count > 0 {
        confirmUpload(Upload.number(of: copy(bytes, changes.offset..<changes.end)), network, &node)
      }
      writes.collector.adopt(turn)
      writes.collector.recordPush(at: node.clock)
    }
    guard let (key, version) = PushHeader.offer(bytes, changes), node.members.contains(key) else {
      return true
    }
    writes.offers.add(key, at: version, head, isShared: turn != nil, now: node.clock)
    return false
  }

  mutating func handleSignal(
    of section: Section,
    _ bytes: Span<UInt8>,
    isShared: Bool,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    switch section.signal {
    case .detached(let milliseconds):
      flow.handleNotice(of: section.key, milliseconds: milliseconds, &node)
    case .preview(let base, let entries):
      previews.add(entries, after: base, bytes, of: section.key, &node)
    case .answer(let number, _): confirmUpload(number, network, &node)
    case .piece(let piece) where section.state?.end == 0:
      guard let (inner, whole) = assemble(piece, bytes, of: section.key, now: node.clock),
        case .preview(let base, let entries) = inner.signal
      else { return }
      return previews.add(entries, after: base, whole.span, of: section.key, &node)
    case .turn, .piece, nil: break
    }
    if isShared, section.key == node.key, let state = section.state {
      writes.submissions.confirm(end: state.end, now: node.clock)
    }
  }

  private mutating func confirmUpload(
    _ number: SequenceNumber,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) {
    guard writes.upload.count > 0, !node.isSuperseded else { return }
    writes.upload.confirm(number, pathTime: flow.link.pathTime, node)
    writes.continueUpload(trees(network), &node)
  }

  /// Schedules a pull for a section that has left this node behind.
  mutating func recordGap(
    _ section: Section,
    _ outcome: ApplyResult,
    isShared: Bool,
    from peer: MemberKey,
    _ node: borrowing LocalNode
  ) {
    // A detached node pulls all members in turn anyway.
    guard !isShared || !flow.isDetached else { return }
    // On loaded links, the rest of a change may take long. Only a later section proves a loss.
    let isSlow = isShared && !section.isOffer && flow.isPaced(with: section.key, at: node.clock)
    guard let end = isSlow ? outcome.missingBase : section.state?.end ?? 0 else { return }
    // Wait for the other packets of a large change, and for a push that a shared one has overtaken.
    let isPart = section.state?.isComplete == false
    let mayWait = !section.isOffer && (isShared || isPart)
    let due = node.clock.advanced(by: mayWait ? flow.reorderTime(node) : .zero)
    let isBusy = isBusy(node) && !section.isOffer
    flow.pulls.add(gap: section.key, upTo: end, from: peer, at: due, isBusy: isBusy)
  }

  /// Counts the changes of a received push toward a busy cluster.
  mutating func recordChanges(_ count: Int, size: Int, now: Instant) {
    writes.recordChanges(count, size: size, now: now)
  }

  /// Counts the bytes of a received push and of its forwarded copies toward the link's load.
  mutating func recordPush(size: Int, _ network: NetworkHealth, _ node: inout LocalNode) {
    if antiEntropy.earlySections.isBackedUp(node) { flow.link.recordLostPushes(1) }
    flow.recordPushes(size: size, network, &node)
  }

  /// Forwards the offers whose changes have arrived.
  mutating func forwardOffers(_ network: NetworkHealth, _ node: inout LocalNode) {
    guard writes.offers.count > 0, !node.isSuperseded else { return }
    writes.offers.forward(turn: writes.collector.turn, trees(network), &node)
  }
}
