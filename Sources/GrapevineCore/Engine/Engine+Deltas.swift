// Handles the packets of exchanges and pulls, and applies sections that arrive in pieces or out of
// order.
extension Engine {
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    let (conditions, queuedSize) = (flow.conditions(for: peer, node), node.outbox.packets.size)
    let (isPaced, hasBacklog) = (conditions.isPaced, writes.upload.backlog != nil)
    let result = antiEntropy.handleDigest(bytes, start, from: peer, at: source, conditions, &node)
    // A paced exchange never leads to a stream. If it has brought nothing, a pull has to.
    if isPaced, !flow.isDetached, let requested = result.stalled, requested.progress.version < .max
    {
      let version = requested.progress.version + 1
      flow.pulls.add(gap: requested.key, upTo: version, from: peer, at: node.clock, isBusy: true)
    }
    if result.hasBacklog {
      if hasBacklog { flow.detachment.recordBacklog(at: node.clock) }
      flow.recordPushes(size: node.outbox.packets.size - queuedSize, networkHealth, &node)
    }
    if hasBacklog, let version = result.confirmedVersion {
      writes.upload.recordPulled(upTo: version, trees, node)
    }
    recordConfirmedVersion(result.confirmedVersion, by: peer)
  }

  mutating func handleDelta(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    var reader = start
    guard let byte = try? reader.byte(bytes) else { return }
    var delta = AntiEntropy.DeltaResult(flags: Delta.Flags(rawValue: byte), size: bytes.count)
    // Don't push the sender as a new member while many members are joining. Each of them is then
    // pushed only by the node that it joined through.
    let wasStable =
      node.members.count <= heartbeats.memberCountAtRoundStart
      && !antiEntropy.catchUp.isInProgress(node)
    var (hasNewStatus, hasEntries) = (false, false)
    let isBusy = writes.isBusy(flow.detached, node) && node.members.contains(peer)
    let isLinkFull = flow.isPaced(with: peer, at: node.clock)
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      if case .answer(let sequence, let count) = section.signal {
        delta.answer = (sequence, Int(count))
        continue
      }
      let isNewMember = section.key == peer && !node.members.contains(peer)
      let outcome = applyFromPacket(section, bytes, via: .exchange, from: peer)
      if isNewMember, wasStable, node.members.contains(peer) { pushNewMember(peer) }
      delta.hasProgress = delta.hasProgress || outcome.hasProgress
      hasNewStatus = hasNewStatus || outcome.hasProgress && section.claim != nil
      hasEntries = hasEntries || section.state?.entries.isEmpty == false
      if outcome.isBehind, case .piece(let piece) = section.signal {
        let base = node.members.request(for: section.key).progress.version
        let offset = antiEntropy.pieces.prefixSize(of: piece)
        delta.prefix = PieceAssembly.Prefix(key: section.key, base: base, offset: offset)
      }
      if outcome.isBehind { delta.behind.append(section.key) }
      if outcome.isBehind, isBusy, !isLinkFull, let end = section.state?.end {
        let due = node.clock.advanced(by: flow.reorderTime(node))
        flow.pulls.add(gap: section.key, upTo: end, from: peer, at: due, isBusy: true)
      }
      if outcome.hasTombstone, node.tombstones.allowSend(section.key, now: node.clock) {
        delta.tombstones.append(section.key)
      }
    }
    flow.handle(delta, from: peer, now: node.clock)
    // An older release answers a pull without pieces, so its large entries need a stream.
    let isStuck = !hasEntries && delta.flags.contains(.stream) && flow.pulls.isWaiting(for: peer)
    // In a busy cluster, pulls fetch the rest.
    let canPull = isLinkFull || isBusy && (hasEntries || !delta.behind.isEmpty)
    let isPaced = delta.answer != nil || canPull && !isStuck
    antiEntropy.continueExchange(after: delta, from: peer, at: source, isPaced: isPaced, &node)
    guard !node.isSuperseded else { return }
    if delta.hasProgress {
      hasNewStatus ? announceUpdate() : announceChange()
      forwardOffers()
    }
    sendDuePulls()
  }

  /// Applies a section from a packet, and keeps it if it is a piece or has arrived too early.
  mutating func applyFromPacket(
    _ section: Section,
    _ bytes: Span<UInt8>,
    via origin: SectionOrigin,
    from peer: MemberKey
  ) -> ApplyResult {
    var result = apply(section, bytes, via: origin, from: peer)
    guard result.isBehind || result.hasProgress, let state = section.state,
      let slot = node.members.slot(of: section.key)
    else { return result }
    if case .piece(let piece) = section.signal,
      let (inner, whole) = assemble(piece, bytes, of: section.key), inner.signal == nil
    {
      return applyFromPacket(inner, whole.span, via: origin, from: peer)
    }
    guard state.base <= node.members.state(slot).version else {
      if !state.isPointer, !state.isSnapshot {
        result.missingBase = state.base
        antiEntropy.earlySections.add(state, bytes, of: section.key, now: node.clock)
      }
      return result
    }
    applyEarlySections(of: section.key, slot)
    result.isBehind = result.isBehind && node.members.state(slot).version < state.end
    return result
  }

  /// Stores a piece, and returns the member's section if that is now complete and valid.
  mutating func assemble(_ piece: Piece, _ bytes: Span<UInt8>, of key: MemberKey)
    -> (section: Section, bytes: [UInt8])?
  {
    guard let whole = antiEntropy.pieces.add(piece, bytes, now: node.clock) else { return nil }
    var reader = WireReader(0..<whole.count)
    guard let section = try? Section.read(whole.span, &reader), reader.isAtEnd, section.key == key
    else { return nil }
    return (section, whole)
  }

  /// Applies the sections that have waited for a replica to reach its current version.
  mutating func applyEarlySections(of key: MemberKey, _ slot: Int) {
    while antiEntropy.earlySections.count > 0,
      let early = antiEntropy.earlySections.next(of: key, upTo: node.members.state(slot).version)
    {
      _ = node.apply(early.state, early.bytes.span, to: slot)
    }
    guard flow.pulls.gaps.count > 0 else { return }
    flow.pulls.closeGap(of: key, at: node.members.state(slot).version, now: node.clock)
  }
}
