// Forwards, collects and applies incoming pushes.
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
    if isFromMember { route(head, turn: turn, bytes, start, changes: reader, from: peer) }
    var (changeCount, hasStatus) = (0, false)
    var behind: [MemberKey] = []
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      let outcome = applyFromPacket(section, bytes, via: .push, from: peer)
      if outcome.hasProgress { changeCount += 1 }
      hasStatus = hasStatus || section.claim != nil
      if outcome.isBehind { behind.append(section.key) }
      guard isFromMember else { continue }
      handleSignals(of: section, bytes, isShared: turn != nil)
      if outcome.isBehind { recordGap(section, outcome, isShared: turn != nil, from: peer) }
    }
    // An update about this node may have made it give up its name.
    guard !node.isSuperseded else { return }
    if !hasStatus, changeCount > 0 || isFromMember && !behind.isEmpty {
      writes.recordChanges(changeCount, size: bytes.count, now: node.clock)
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
    forwardOffers()
    if !hasStatus {
      if antiEntropy.earlySections.isBackedUp(node) { flow.link.recordLostPushes(1) }
      let size = bytes.count + node.outbox.packets.size - queuedSize
      flow.recordPushes(size: size, networkHealth, &node)
    }
    sendDuePulls()
  }

  /// Forwards the offers whose changes have arrived.
  mutating func forwardOffers() {
    guard writes.offers.count > 0, !node.isSuperseded else { return }
    writes.offers.forward(turn: writes.collector.turn, trees, &node)
  }

  /// Collects a submission, holds an offer, and forwards any other push.
  private mutating func route(
    _ head: PushHeader,
    turn: UInt32?,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    changes: WireReader,
    from peer: MemberKey
  ) {
    if let turn {
      flow.remind(peer, &node)
      guard head.arc != Arc(submittingTo: node.key) else {
        writes.collector.adopt(turn &- 1)
        guard node.configuration.push == .tree else { return }
        let sections = copy(bytes, changes.offset..<changes.end)
        writes.collector.add(sections, trees, &node)
        if flow.detached.contains(peer) { Upload.acknowledge(sections, of: peer, &node) }
        return
      }
      // A collector of an older release sends no receipt, but the submission itself.
      if writes.upload.count > 0 {
        confirmUpload(Upload.number(of: copy(bytes, changes.offset..<changes.end)))
      }
      writes.collector.adopt(turn)
      writes.collector.recordPush(at: node.clock)
    }
    guard let (key, version) = PushHeader.offer(bytes, changes), node.members.contains(key) else {
      return push.forward(head, bytes, start, isShared: turn != nil, trees, &node)
    }
    writes.offers.add(key, at: version, head, isShared: turn != nil, now: node.clock)
  }

  private mutating func handleSignals(of section: Section, _ bytes: Span<UInt8>, isShared: Bool) {
    if let mark = section.exit { detector.record(mark, of: section.key, &node) }
    switch section.signal {
    case .detached(let milliseconds):
      flow.handleNotice(of: section.key, milliseconds: milliseconds, &node)
    case .preview(let base, let entries):
      antiEntropy.previews.add(entries, after: base, bytes, of: section.key, &node)
    case .answer(let number, _): confirmUpload(number)
    case .piece(let piece) where section.state?.end == 0:
      guard let (inner, whole) = assemble(piece, bytes, of: section.key),
        case .preview(let base, let entries) = inner.signal
      else { return }
      return antiEntropy.previews.add(entries, after: base, whole.span, of: section.key, &node)
    case .turn, .piece, nil: break
    }
    if isShared, section.key == node.key, let state = section.state {
      writes.submissions.confirm(end: state.end, now: node.clock)
    }
  }

  private mutating func confirmUpload(_ number: SequenceNumber) {
    guard writes.upload.count > 0, !node.isSuperseded else { return }
    writes.upload.confirm(number, pathTime: flow.link.pathTime, node)
    writes.continueUpload(trees, &node)
  }

  /// Schedules a pull for a section that has left this node behind.
  private mutating func recordGap(
    _ section: Section,
    _ outcome: ApplyResult,
    isShared: Bool,
    from peer: MemberKey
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
    let isBusy = writes.isBusy(flow.detached, node) && !section.isOffer
    flow.pulls.add(gap: section.key, upTo: end, from: peer, at: due, isBusy: isBusy)
  }
}
