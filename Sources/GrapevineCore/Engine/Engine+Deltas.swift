// Applies the sections of delta packets, and those that arrive in pieces or out of order.
extension Engine {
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
      && !replication.isCatchingUp(node)
    var hasNewStatus = false
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { break }
      if case .answer(let sequence, let count) = section.signal {
        delta.answer = (sequence, Int(count))
        continue
      }
      if replication.defers(section, in: delta.flags), section.claim == nil { continue }
      let isNewMember = section.key == peer && !node.members.contains(peer)
      let version = node.members.slot(of: section.key).map { node.members.state($0).version } ?? 0
      let refusedCount = node.metrics.stateRefused
      let outcome = applyFromPacket(section, bytes, via: .exchange, from: peer)
      if node.metrics.stateRefused > refusedCount {
        replication.recordRefusal(of: section.key, now: node.clock)
      }
      if isNewMember, wasStable, node.members.contains(peer) { pushNewMember(peer) }
      hasNewStatus = hasNewStatus || outcome.hasProgress && section.claim != nil
      replication.record(section, outcome, after: version, in: &delta, from: peer, &node)
    }
    replication.finish(delta, from: peer, at: source, &node)
    guard !node.isSuperseded else { return }
    if delta.hasProgress {
      announceProgress(hasStatus: hasNewStatus)
      replication.forwardOffers(networkHealth, &node)
    }
    replication.sendDuePulls(&node)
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
      let (inner, whole) = replication.assemble(piece, bytes, of: section.key, &node),
      inner[0].signal == nil
    {
      guard inner[0].state?.isSnapshot == true else {
        return applyFromPacket(inner[0], whole.span, via: origin, from: peer)
      }
      var snapshots = SnapshotReader()
      let before = node.members.state(slot).progress
      for part in inner { _ = try? snapshots.stage(part, whole.span, othersSize: 0, &node) }
      result.hasProgress = node.members.state(slot).progress != before
    }
    guard state.base <= node.members.state(slot).version else {
      if !state.isPointer, !state.isSnapshot {
        result.missingBase = state.base
        replication.keepEarly(state, bytes, of: section.key, now: node.clock)
      }
      return result
    }
    replication.applyEarlySections(of: section.key, slot, &node)
    result.isBehind = result.isBehind && node.members.state(slot).version < state.end
    return result
  }
}
