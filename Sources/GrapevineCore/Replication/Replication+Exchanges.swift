// Handles exchanges and pulls, and keeps the sections that arrive in pieces or too early.
extension Replication {
  /// The expected number of a zone's members that answer if each gets a heartbeat from afar.
  private static var farExchangeCount: Int { 2 }

  /// Returns whether this node is still learning of many members.
  func isCatchingUp(_ node: LocalNode) -> Bool { antiEntropy.catchUp.isInProgress(node) }

  /// Handles a heartbeat whose fingerprint matches this node's.
  mutating func handleAgreement(with peer: MemberKey) { antiEntropy.handleAgreement(with: peer) }

  /// Handles any other heartbeat, and returns whether the peer lacks too many members for a digest.
  mutating func handleMismatch(
    in heartbeat: Heartbeat,
    from peer: MemberKey,
    at source: Endpoint,
    isUrgent: Bool,
    _ node: inout LocalNode
  ) -> Bool {
    // While changes flow, an exchange mostly repeats what pushes or pulls are about to bring.
    let isPaced = !flow.links(to: peer, at: node.clock).areFree
    let isRedundant = isPaced || heartbeat.isScheduled && writes.isBusy(node)
    if isRedundant, !isUrgent, heartbeat.memberCount == node.members.count {
      guard heartbeat.isScheduled, node.random.chance(1, outOf: 4) else { return false }
    }
    // Each member of the zone would fetch the same changes, so most compare with a near one.
    if !isUrgent, !isPaced, heartbeat.memberCount == node.members.count,
      node.clock >= node.connections.relaysUntil,
      node.isFar(peer), node.random.index(node.nearPeers.count + 1) >= Self.farExchangeCount,
      let slot = node.randomNearMember()
    {
      Heartbeats.send(to: node.members.endpoint(inSlot: slot), &node)
      return false
    }
    let isPeerFarBehind = antiEntropy.handleMismatch(
      in: heartbeat,
      from: peer,
      at: source,
      isPaced: isPaced,
      isUrgent: isUrgent,
      &node
    )
    // An exchange stays stuck while the last stream hangs, or its back-off lasts.
    if antiEntropy.exchanges.find(peer)?.isStuck(node) == true,
      isPathAtFault(to: peer, at: node.clock)
    {
      addAnnouncedGaps(from: peer, node)
    }
    return isPeerFarBehind
  }

  /// Answers a digest, and returns the version of this node's state that the peer has, if it says.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint,
    _ network: NetworkHealth,
    _ node: inout LocalNode
  ) -> Version? {
    var links = flow.links(to: peer, at: node.clock)
    links.upload = writes.upload.pass
    let (hasBacklog, queuedSize) = (writes.upload.backlog != nil, node.outbox.packets.size)
    let result = antiEntropy.handleDigest(bytes, start, from: peer, at: source, links, &node)
    for hint in result.gaps {
      // On loaded links, these changes are probably on their way, or get their turn in the sweep.
      guard links.areFree || flow.pulls.gaps.watch(hint, at: peer, node) >= Gap.streamDelay else {
        continue
      }
      flow.addGap(hint, from: peer, node.configuration.push == .off ? .offer : .push, node)
    }
    if result.isPull { writes.cleanRun.end() }
    // A writer doesn't see its own link drop a push, but the pulls that follow.
    if result.isPull, !links.isPeerFull, result.confirmedVersion != nil {
      flow.link.evidence.recordLoss()
    }
    if result.hasBacklog {
      if hasBacklog { flow.detachment.recordBacklog(at: node.clock) }
      flow.recordTraffic(size: node.outbox.packets.size - queuedSize, &node)
    }
    if hasBacklog, let version = result.confirmedVersion {
      writes.upload.recordPulled(upTo: version, trees(network, node), node)
    }
    return result.confirmedVersion
  }
}

// MARK: Deltas

extension Replication {
  /// Returns whether a section's entries must wait for a large entry that is on its way.
  @inline(__always)
  func defers(_ section: Section, in flags: Delta.Flags) -> Bool {
    flow.pulls.gaps.count > 0 && section.state.map { !$0.isComplete && !$0.isPointer } == true
      && flow.pulls.gaps.awaitsLargeEntry(of: section.key, isOffered: flags.contains(.stream))
  }

  /// Records what one of a delta's sections did to its replica, which was at `version`.
  mutating func record(
    _ section: Section,
    _ outcome: ApplyResult,
    after version: Version,
    in delta: inout AntiEntropy.DeltaResult,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    delta.hasProgress = delta.hasProgress || outcome.hasProgress
    delta.hasEntries = delta.hasEntries || section.state?.entries.isEmpty == false
    if outcome.hasProgress, section.claim == nil {
      writes.cleanRun.record(section, isDirect: false, isNew: true)
      let isLate = node.isFar(peer) || !flow.pulls.isWaiting(for: peer)
      let due = node.clock.advanced(by: flow.link.evidence.roundTrip ?? .zero)
      hints.requests.recordRepair(section, after: version, by: peer, isLate: isLate, pushDueAt: due)
      hints.add(section.key, .repair, flow.state(at: node.clock), &node)
    }
    // On loaded links, the rest of a member's backlog is probably on its way in pushes.
    let links = flow.links(to: section.key, at: node.clock)
    var wanted = links.own == .full || links.areFree ? section.state?.end : nil
    if outcome.isBehind, case .piece(let piece) = section.signal {
      let base = node.members.request(for: section.key).progress.version
      let offset = antiEntropy.pieces.prefixSize(of: piece)
      delta.prefix = PieceAssembly.Prefix(key: section.key, base: base, offset: offset)
      wanted = wanted ?? base + 1
    }
    if outcome.isBehind, node.members.contains(peer), let wanted {
      // The rest of an exchange's burst may still be on its way, like a push.
      let cause: Gap.Cause = flow.pulls.isWaiting(for: peer) ? .answer : .push
      flow.addGap(Hint(key: section.key, version: wanted), from: peer, cause, node)
    }
    if outcome.hasTombstone, node.tombstones.allowSend(section.key, now: node.clock) {
      delta.tombstones.append(section.key)
    }
  }

  /// Continues the exchange or the pull that a delta belongs to.
  mutating func finish(
    _ delta: AntiEntropy.DeltaResult,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    flow.handle(delta, from: peer, now: node.clock)
    let isPaced =
      flow.state(at: node.clock) != .free || !flow.detached.isEmpty || writes.isBusy(node)
    // An unknown source address gets no pieces for its pull, so large entries need a stream.
    let isStuck = !delta.hasEntries && flow.pulls.isWaiting(for: peer)
    let takesStream =
      delta.flags.contains([.final, .stream]) && !node.isSuperseded
      && (isStuck || delta.answer != nil || !isPaced && !flow.pulls.gaps.wantsParcels)
    if takesStream {
      if !antiEntropy.awaitsStream(on: .free, node) { flow.pulls.recordStreamAttempt(at: peer) }
      if !flow.pulls.gaps.hasRefusal {
        antiEntropy.requestSync(with: peer, at: source, for: .download, &node)
      }
    }
    antiEntropy.continueExchange(
      after: delta,
      from: peer,
      at: source,
      mayAsk: !takesStream && !isPaced && delta.answer == nil && flow.pulls.gaps.areResting,
      &node
    )
  }
}

// MARK: Pieces and early sections

extension Replication {
  /// Stores a piece, and returns the member's sections if they are now complete and valid.
  ///
  /// Only a parcel that this node has asked for may be long, or be a snapshot.
  mutating func assemble(
    _ piece: Piece,
    _ bytes: Span<UInt8>,
    of key: MemberKey,
    _ node: inout LocalNode
  ) -> (sections: [Section], bytes: [UInt8])? {
    let isParcel = flow.pulls.gaps.wantsParcel(of: key)
    if piece.isLong {
      let size = antiEntropy.pieces.size + piece.totalSize - piece.offset
      guard isParcel, let slot = node.members.slot(of: key), node.checkCapacity(for: size, slot)
      else { return nil }
    }
    guard let whole = antiEntropy.pieces.add(piece, bytes, now: node.clock) else { return nil }
    var (reader, sections): (WireReader, [Section]) = (WireReader(whole.indices), [])
    while !reader.isAtEnd {
      guard let section = try? Section.read(whole.span, &reader), section.key == key,
        section.state?.isSnapshot == true ? isParcel : sections.isEmpty && reader.isAtEnd
      else { return nil }
      sections.append(section)
    }
    return (sections, whole)
  }

  /// Records that a limit has refused a member's state, so that no parcel repeats it soon.
  mutating func recordRefusal(of key: MemberKey, now: Instant) {
    flow.pulls.gaps.update(key) { $0.refusedAt = now }
  }

  /// Keeps a section until its replica has reached the version on which it builds.
  mutating func keepEarly(
    _ state: Section.State,
    _ bytes: Span<UInt8>,
    of key: MemberKey,
    now: Instant
  ) {
    antiEntropy.earlySections.add(state, bytes, of: key, now: now)
  }

  /// Applies the sections that have waited for a replica to reach its current version.
  mutating func applyEarlySections(of key: MemberKey, _ slot: Int, _ node: inout LocalNode) {
    while antiEntropy.earlySections.count > 0,
      let early = antiEntropy.earlySections.next(of: key, upTo: node.members.state(slot).version)
    {
      _ = node.apply(early.state, early.bytes.span, to: slot)
    }
    guard flow.pulls.gaps.count > 0 else { return }
    flow.pulls.closeGap(of: key, at: node.members.state(slot).version, now: node.clock)
  }
}
