// Handles exchanges and pulls, and keeps the sections that arrive in pieces or too early.
extension Replication {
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
    // On a loaded link, an exchange mostly repeats what pushes or pulls are about to bring.
    let isLoaded = flow.isDetached || flow.detached.contains(peer) || flow.link.isLoaded
    if isLoaded, !isUrgent, heartbeat.memberCount == node.members.count {
      guard heartbeat.isScheduled, node.random.chance(1, outOf: 4) else { return false }
    }
    let isPaced = flow.isPaced(with: peer, at: node.clock)
    return antiEntropy.handleMismatch(
      in: heartbeat,
      from: peer,
      at: source,
      isPaced: isPaced,
      isUrgent: isUrgent,
      &node
    )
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
      flow.recordPushes(size: node.outbox.packets.size - queuedSize, network, &node)
    }
    if hasBacklog, let version = result.confirmedVersion {
      writes.upload.recordPulled(upTo: version, trees(network), node)
    }
    return result.confirmedVersion
  }
}

// MARK: Deltas

extension Replication {
  /// A delta packet whose sections are being applied.
  struct IncomingDelta {
    let peer: MemberKey
    var result: AntiEntropy.DeltaResult
    fileprivate let isBusy: Bool
    fileprivate let isLinkFull: Bool
    fileprivate var hasEntries: Bool = false
  }

  func beginDelta(
    _ flags: Delta.Flags,
    size: Int,
    from peer: MemberKey,
    _ node: borrowing LocalNode
  ) -> IncomingDelta {
    IncomingDelta(
      peer: peer,
      result: AntiEntropy.DeltaResult(flags: flags, size: size),
      isBusy: isBusy(node) && node.members.contains(peer),
      isLinkFull: flow.isPaced(with: peer, at: node.clock)
    )
  }

  /// Records what one of a delta's sections did to its replica.
  mutating func record(
    _ section: Section,
    _ outcome: ApplyResult,
    in delta: inout IncomingDelta,
    _ node: inout LocalNode
  ) {
    delta.result.hasProgress = delta.result.hasProgress || outcome.hasProgress
    delta.hasEntries = delta.hasEntries || section.state?.entries.isEmpty == false
    if outcome.isBehind, case .piece(let piece) = section.signal {
      let base = node.members.request(for: section.key).progress.version
      let offset = antiEntropy.pieces.prefixSize(of: piece)
      delta.result.prefix = PieceAssembly.Prefix(key: section.key, base: base, offset: offset)
    }
    if outcome.isBehind { delta.result.behind.append(section.key) }
    if outcome.isBehind, delta.isBusy, !delta.isLinkFull, let end = section.state?.end {
      let due = node.clock.advanced(by: flow.reorderTime(node))
      flow.pulls.add(gap: section.key, upTo: end, from: delta.peer, at: due, isBusy: true)
    }
    if outcome.hasTombstone, node.tombstones.allowSend(section.key, now: node.clock) {
      delta.result.tombstones.append(section.key)
    }
  }

  /// Continues the exchange or the pull that a delta belongs to.
  mutating func finish(_ delta: IncomingDelta, from source: Endpoint, _ node: inout LocalNode) {
    let (result, peer) = (delta.result, delta.peer)
    flow.handle(result, from: peer, now: node.clock)
    // An older release answers a pull without pieces, so its large entries need a stream.
    let isStuck =
      !delta.hasEntries && result.flags.contains(.stream) && flow.pulls.isWaiting(for: peer)
    // In a busy cluster, pulls fetch the rest.
    let canPull = delta.isLinkFull || delta.isBusy && (delta.hasEntries || !result.behind.isEmpty)
    let isPaced = result.answer != nil || canPull && !isStuck
    antiEntropy.continueExchange(after: result, from: peer, at: source, isPaced: isPaced, &node)
  }
}

// MARK: Pieces and early sections

extension Replication {
  /// Stores a piece, and returns the member's section if that is now complete and valid.
  mutating func assemble(_ piece: Piece, _ bytes: Span<UInt8>, of key: MemberKey, now: Instant)
    -> (section: Section, bytes: [UInt8])?
  {
    guard let whole = antiEntropy.pieces.add(piece, bytes, now: now) else { return nil }
    var reader = WireReader(0..<whole.count)
    guard let section = try? Section.read(whole.span, &reader), reader.isAtEnd, section.key == key
    else { return nil }
    return (section, whole)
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
