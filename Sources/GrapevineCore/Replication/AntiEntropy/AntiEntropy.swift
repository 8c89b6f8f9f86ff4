/// Compares this node's state with a peer's.
///
/// A heartbeat carries a fingerprint of its sender's state. If the fingerprints differ, digests
/// identify the members that differ. A digest is answered like a pull, and the entries that this
/// node lacks become ``Gaps``.
struct AntiEntropy: Sendable {
  var exchanges = ExchangeTable()
  /// The exchanges in progress on streams that have completed the handshake.
  var syncs: [StreamSync] = []
  /// When to check whether a waiting stream may download.
  var turnDueAt: Instant = .never
  var earlySections: EarlySections = EarlySections()
  var pieces: PieceAssembly = PieceAssembly()
  var answers: PullAnswers = PullAnswers()
  private(set) var catchUp = CatchUp()
}

// MARK: Heartbeats

extension AntiEntropy {
  /// Handles a heartbeat whose fingerprint matches this node's.
  mutating func handleAgreement(with peer: MemberKey) {
    guard exchanges.find(peer) != nil else { return }
    exchanges.update(peer) { $0.reset() }
  }

  /// Handles a heartbeat whose fingerprint differs from this node's, usually by sending a digest.
  ///
  /// Returns whether the caller should reply with a heartbeat instead, because the peer lacks too
  /// many members for a digest to help.
  mutating func handleMismatch(
    in heartbeat: Heartbeat,
    from peer: MemberKey,
    at source: Endpoint,
    isPaced: Bool,
    isUrgent: Bool,
    _ node: inout LocalNode
  ) -> Bool {
    var isPeerFarBehind = false
    let sender = CatchUp.Peer(key: peer, source: source, memberCount: heartbeat.memberCount)
    switch catchUp.nextStep(after: sender, &node) {
    case .compare: break
    case .notifyPeer: isPeerFarBehind = true
    case .wait: return false
    case .fetch(let best):
      requestSync(with: best.key, at: best.source, for: .introduction, &node)
      return false
    }
    guard isPeerFarBehind || isUrgent || mayRequest(&node) else { return false }
    let isStuck = exchanges.update(peer) { exchange in
      // Don't count early heartbeats from a peer that is far behind, because that peer may be
      // delaying its fetch.
      if heartbeat.isScheduled || !isPeerFarBehind { exchange.awaitAnswer(at: node.clock) }
      // On a full link, lost packets are no reason for a stream.
      if isPaced { (exchange.unansweredCount, exchange.vainRequests) = (0, nil) }
      return exchange.isStuck(node)
    }
    guard isStuck || !isPeerFarBehind else { return true }
    if isStuck { requestSync(with: peer, at: source, for: .fallback, &node) }
    Self.sendDigest(to: source, &node)
    return false
  }

  /// Returns whether to ask a peer for updates, which a node does rarely during a download.
  private func mayRequest(_ node: inout LocalNode) -> Bool {
    !isDownloading(node) || node.random.chance(1, outOf: 8)
  }
}

// MARK: Received digests

extension AntiEntropy {
  /// What a digest has shown.
  struct DigestResult {
    /// The version of this node's state that the peer has, if the digest shows it.
    var confirmedVersion: Version?
    var isPull: Bool = false
    /// Whether the peer has pulled more than fits in the answer.
    var hasBacklog: Bool = false
    /// The newer versions that the peer holds.
    var gaps: [Hint] = []
  }

  /// Answers a validated digest, and requests the members and statuses that this node lacks.
  ///
  /// While a link may be full, only pulls carry more than a packet.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint,
    _ links: Links,
    _ node: inout LocalNode
  ) -> DigestResult {
    guard !node.injectedFaults.fires(at: .ignoredDigest) else { return DigestResult() }
    // There is no need to list more members than fit in the reply.
    let size = min(
      node.configuration.burst * node.configuration.maximumPacketSize,
      node.outbox.packets.remainingQuota(for: source)
    )
    var diff = DigestDiff(newMemberLimit: size / Section.minimumNewMemberSize)
    Self.compare(bytes, start, &diff, &node)
    // An unknown address has a quota, and so gets the ordinary answer.
    if let pull = diff.pull, node.outbox.packets.remainingQuota(for: source) == .max {
      let isCut = answers.answer(pull, diff, links, from: peer, at: source, &node)
      return DigestResult(confirmedVersion: diff.confirmedVersion, isPull: true, hasBacklog: isCut)
    }
    if node.outbox.packets.remainingQuota(for: source) < .max {
      // A pull would go to another address than this.
      diff.wanted += exchange(&diff.gaps, with: []).map { node.members.request(for: $0.key) }
    }
    reply(to: diff, from: peer, at: source, links, &node)
    let gaps = diff.gaps.isEmpty || mayRequest(&node) ? diff.gaps : []
    return DigestResult(confirmedVersion: diff.confirmedVersion, gaps: gaps)
  }

  private mutating func reply(
    to diff: DigestDiff,
    from peer: MemberKey,
    at source: Endpoint,
    _ links: Links,
    _ node: inout LocalNode
  ) {
    // Reserve one packet of the burst for the reply digest, one for tombstones, and one to ping a
    // replaced instance that may still be running. If the burst is too small for all three,
    // tombstones go first, because each is sent at most once per second.
    let replaced = diff.tombstones.filter { node.tombstones.find($0)?.isReplaced == true }
    let reserved = (diff.tombstones.isEmpty ? 0 : 1) + (replaced.isEmpty ? 0 : 1)
    let packetBudget = max(0, node.configuration.burst - reserved)
    let hasSent =
      packetBudget > 0
      && answers.answer(diff, count: max(1, packetBudget - 1), links, from: peer, at: source, &node)
    let shouldPing =
      !replaced.isEmpty && (node.configuration.burst > 1 || node.random.chance(1, outOf: 2))
    if !diff.tombstones.isEmpty, node.configuration.burst > 1 || !shouldPing {
      Self.sendTombstones(diff.tombstones, to: source, &node)
    }
    if shouldPing {
      node.pingExpired(replaced[node.random.index(replaced.count)], by: peer, at: source)
    }
    let (isStuck, isRefused) = exchanges.update(peer) { exchange in
      exchange.recordDigest(diff, isPaced: !links.areFree, &node)
      return (exchange.isStuck(node), exchange.isRefused)
    }
    // Also open a stream if the peer refuses this node, because only a stream carries the reason.
    if isStuck || isRefused {
      requestSync(with: peer, at: source, for: isStuck ? .fallback : .introduction, &node)
    }
    guard packetBudget > (hasSent ? 1 : 0) else { return }
    if !diff.isEmpty, mayRequest(&node) {
      let start = diff.ranges.count > 1 ? node.random.index(diff.ranges.count) : 0
      Self.sendDigest(to: source, &node) { members, bytes, limit in
        diff.write(to: &bytes, limit: limit, preferring: start, members)
      }
    } else if !hasSent, diff.tombstones.isEmpty, diff.coversRange {
      // The difference was a push on its way. Without an answer, the peer would suspect the path.
      PullAnswers.send([[]], flags: [], to: source, &node)
    }
  }
}

// MARK: Received deltas

extension AntiEntropy {
  /// The result of applying a delta packet.
  struct DeltaResult {
    let flags: Delta.Flags
    let size: Int
    /// The pull whose answer ends with this packet, and the number of packets in that answer.
    var answer: (sequence: SequenceNumber, packetCount: Int)?
    /// Whether the packet contained anything new.
    var hasProgress = false
    var hasEntries: Bool = false
    /// How much has arrived of the large entry to which the packet belongs.
    var prefix: PieceAssembly.Prefix?
    /// The members that the sender considers live, but that have a member tombstone here.
    var tombstones: [MemberKey] = []
  }

  /// Continues the exchange after a delta packet; only the last packet of a burst is answered.
  mutating func continueExchange(
    after result: DeltaResult,
    from peer: MemberKey,
    at source: Endpoint,
    mayAsk: Bool,
    _ node: inout LocalNode
  ) {
    if !result.tombstones.isEmpty {
      Self.sendTombstonesAndPings(result.tombstones, to: source, peer: peer, &node)
    }
    guard !node.isSuperseded else { return }
    exchanges.update(peer) { exchange in
      exchange.unansweredCount = 0
      if result.hasProgress { exchange.vainRequests = nil }
    }
    if result.flags.contains([.final, .more]), mayAsk, result.hasProgress,
      result.tombstones.isEmpty || node.configuration.burst > 1
    {
      Self.sendDigest(to: source, &node)
    }
  }
}

extension Exchange {
  /// Updates the exchange's counters after a digest.
  fileprivate mutating func recordDigest(_ diff: DigestDiff, isPaced: Bool, _ node: inout LocalNode)
  {
    unansweredCount = 0
    // A request was in vain only if the update hasn't arrived in any way, such as in a push.
    if let entry = vainRequests?.entry, isPaced || entry != node.members.request(for: entry.key) {
      vainRequests = nil
    }
    if !diff.wanted.isEmpty {
      let count = vainRequests?.count ?? 0
      let entry = node.members.request(for: diff.wanted[count % diff.wanted.count].key)
      vainRequests = (count + 1, vainRequests?.since ?? node.clock, entry)
    }
    if diff.missing.contains(where: { $0.key == node.key && $0.needsIdentity }) {
      introductionCount += 1
    } else if diff.confirmedVersion != nil {
      introductionCount = 0
    }
    if !isPaced, !diff.missing.isEmpty { recordLack(diff.missing, &node) }
  }

  /// Notices a peer that doesn't take an update, for example because it is at a limit.
  private mutating func recordLack(_ missing: [PendingSection], _ node: inout LocalNode) {
    guard let lack,
      missing.contains(where: { ($0.key, $0.replica.version) == (lack.key, lack.version) })
    else {
      let item = missing[node.random.index(missing.count)]
      return lack = (item.key, item.replica.version, node.clock)
    }
    if node.clock.since(lack.since) >= Connections.stallLimit * node.interval {
      // The peer can't pass the update on to its own peers.
      node.connections.extraPeer = node.anyLiveMember().map(node.members.key(inSlot:))
    }
  }
}
