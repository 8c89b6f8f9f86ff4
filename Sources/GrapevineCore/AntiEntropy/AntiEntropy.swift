/// Reconciles this node's state with a peer's: finds the differences and sends the missing updates.
///
/// A heartbeat carries a fingerprint of its sender's state. If the fingerprints differ, digests
/// identify the members that differ, and deltas carry the updates. Updates that are too large for
/// packets go over a stream.
struct AntiEntropy: Sendable {
  var exchanges = ExchangeTable()
  /// The exchanges in progress on streams that have completed the handshake.
  var syncs: [StreamSync] = []
  /// The round-robin cursor that decides which member comes first in the next delta.
  private var roundRobinCursor = MemberKey.lowest
  /// When to check whether a waiting stream may download.
  var turnDueAt: Instant = .never
  var earlySections: EarlySections = EarlySections()
  var pieces: PieceAssembly = PieceAssembly()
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
      exchange.beginWaiting(at: node.clock)
      // Don't count early heartbeats from a peer that is far behind, because that peer may be
      // delaying its fetch.
      if heartbeat.isScheduled || !isPeerFarBehind { exchange.unansweredCount += 1 }
      // On a full link, lost packets are no reason for a stream.
      if isPaced { (exchange.unansweredCount, exchange.noProgressCount) = (0, 0) }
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

// MARK: Deltas

extension AntiEntropy {
  /// What a digest has shown.
  struct DigestResult {
    /// The version of this node's state that the peer has, if the digest shows it.
    var confirmedVersion: Version?
    /// Whether the peer has pulled more than fits in the answer.
    var hasBacklog: Bool = false
    /// A member that this node has to request from the peer again, with the same entry as before.
    var stalled: DigestEntry?
  }

  /// Answers a validated digest: sends the updates that the peer lacks, and requests the updates
  /// that this node lacks.
  ///
  /// If `isPaced`, one of the two nodes is detached. Only pulls then carry more than a packet.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint,
    isPaced: Bool,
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
      let isCut = Self.answer(pull, diff, isPaced: isPaced || pull.isPaced, to: source, &node)
      return DigestResult(confirmedVersion: diff.confirmedVersion, hasBacklog: isCut)
    }
    let stalled = exchanges.find(peer)?.requested.flatMap { diff.wanted.contains($0) ? $0 : nil }
    reply(to: diff, from: peer, at: source, isPaced: isPaced, &node)
    return DigestResult(confirmedVersion: diff.confirmedVersion, stalled: stalled)
  }

  private mutating func reply(
    to diff: DigestDiff,
    from peer: MemberKey,
    at source: Endpoint,
    isPaced: Bool,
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
      && sendDeltas(
        diff,
        to: source,
        count: isPaced ? 1 : max(1, packetBudget - 1),
        isPaced: isPaced,
        reserving: diff.sizeEstimate,
        &node
      )
    let shouldPing =
      !replaced.isEmpty && (node.configuration.burst > 1 || node.random.chance(1, outOf: 2))
    if !diff.tombstones.isEmpty, node.configuration.burst > 1 || !shouldPing {
      Self.sendTombstones(diff.tombstones, to: source, &node)
    }
    if shouldPing {
      node.pingExpired(replaced[node.random.index(replaced.count)], by: peer, at: source)
    }
    let (isStuck, isRefused) = exchanges.update(peer) { exchange in
      exchange.recordDigest(diff, isPaced: isPaced, &node)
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
      let offset = Self.appendDelta(to: source, &node) { _, _ in }
      if let offset { node.outbox.packets.setBits(Delta.Flags.final.rawValue, at: offset) }
    }
  }

  /// Sends the updates that the peer lacks in at most `count` packets, shared fairly among members.
  ///
  /// An unknown sender has a limited byte budget. Up to `reserve` bytes, but at most half of that
  /// budget, are kept for the reply digest. Returns whether any packet was sent.
  private mutating func sendDeltas(
    _ diff: DigestDiff,
    to target: Endpoint,
    count: Int,
    isPaced: Bool,
    reserving reserve: Int,
    _ node: inout LocalNode
  ) -> Bool {
    guard !diff.missing.isEmpty else { return false }
    var remaining = prioritize(diff.missing, &node)
    let byteBudget = node.outbox.packets.remainingQuota(for: target)
    let share = byteBudget - min(reserve, byteBudget / 2)
    let size = max(1, min(node.configuration.maximumPacketSize, share))
    let count = min(node.injectedFaults.fires(at: .singlePacket) ? 1 : count, share / size)
    var flags: Delta.Flags =
      Self.needsStream(diff, node) || node.injectedFaults.fires(at: .eagerStream) ? .stream : []
    var flagsOffset: Int?
    for packet in 0..<count {
      // Put known members first in the last packet, so a peer at its member limit still gets
      // updates.
      if packet > 0, packet == count - 1 {
        remaining = remaining.filter(\.isKnownToPeer) + remaining.filter { !$0.isKnownToPeer }
      }
      guard let sent = Self.sendDelta(&remaining, to: target, size: size, &node) else {
        // Nothing fit, so the remaining updates are too large for a packet.
        if !remaining.isEmpty { flags.insert(.stream) }
        break
      }
      flagsOffset = sent.flagsOffset
      if sent.needsStream { flags.insert(.stream) }
      if remaining.isEmpty || (packet == 0 && flags.contains(.stream)) { break }
    }
    if isPaced { flags = [] }
    if flagsOffset == nil, flags.contains(.stream) {
      flagsOffset = Self.appendDelta(to: target, &node) { _, _ in }
    }
    guard let flagsOffset else { return false }
    flags.insert(.final)
    if !isPaced, !remaining.isEmpty || diff.omittedCount > 0 { flags.insert(.more) }
    node.outbox.packets.setBits(flags.rawValue, at: flagsOffset)
    return true
  }

  /// Puts identity and status updates first, and the rest in round-robin order so that no member
  /// starves.
  private mutating func prioritize(_ sections: [PendingSection], _ node: inout LocalNode)
    -> [PendingSection]
  {
    let urgent = sections.filter { $0.needsIdentity || $0.needsStatus }
    if node.injectedFaults.fires(at: .randomRotation) {
      roundRobinCursor = MemberKey(rawValue: node.injectedFaults.randomNumber())
    }
    let others = sections.filter { !$0.needsIdentity && !$0.needsStatus }.sorted { $0.key < $1.key }
    let start = others.firstIndex { $0.key > roundRobinCursor } ?? 0
    if let last = others.last, start < others.count {
      roundRobinCursor = start == 0 ? others[0].key : others[start].key
      if roundRobinCursor >= last.key { roundRobinCursor = .lowest }
    }
    return urgent + others[start...] + others[..<start]
  }

  /// Returns whether the peer needs a snapshot, or lacks more than `streamThreshold` bytes.
  ///
  /// For members that `diff` omits, the estimate uses the average size of the new members that
  /// `diff` does list. If the estimate is wrong, a later exchange delivers the rest.
  static func needsStream(_ diff: DigestDiff, _ node: LocalNode) -> Bool {
    let limit = node.configuration.streamThreshold
    var size = 0
    var newMemberSize = 0
    var newMemberCount = 0
    for item in diff.missing {
      guard let slot = node.members.slot(of: item.key) else { continue }
      let state = node.members.state(slot)
      switch state.offer(to: item.replica) {
      case .nothing: continue
      case .snapshot: return true
      case .incremental: break
      }
      let before = size
      state.forEach(after: item.replica.version) { entry in
        size += entry.size + 6
        return size <= limit
      }
      guard size <= limit else { return true }
      guard item.needsIdentity else { continue }
      newMemberCount += 1
      newMemberSize += size - before
    }
    return size + newMemberSize * diff.omittedCount / max(newMemberCount, 1) > limit
  }

  /// A packet is considered full after this many consecutive sections don't fit.
  private static var missLimit: Int { 8 }

  private struct SentDelta {
    var flagsOffset: Int
    var needsStream: Bool
  }

  /// Sends one delta packet, and leaves the sections that didn't fit in `pending`.
  ///
  /// Returns nil if no packet was sent.
  private static func sendDelta(
    _ pending: inout [PendingSection],
    to target: Endpoint,
    size: Int,
    _ node: inout LocalNode
  ) -> SentDelta? {
    var (remaining, served): ([PendingSection], [PendingSection]) = ([], [])
    var isEmpty = true
    var needsStream = false
    var sentCount = 0
    var missCount = 0
    let entrySizeLimit =
      node.configuration.maximumPacketSize - PacketHeader.size - 1 - Section.overhead
      - Section.stateOverhead
    let members = node.members
    let now = node.clock
    let items = pending
    let usesMinimumShare = node.injectedFaults.fires(at: .shortShares)
    let flagsOffset = Self.appendDelta(to: target, size: size, &node) { bytes, limit in
      for (index, item) in items.enumerated() {
        guard limit - bytes.count > Section.overhead, missCount < Self.missLimit else {
          remaining += items[index...]
          return
        }
        guard let slot = members.slot(of: item.key) else { continue }
        var item = item
        let share = usesMinimumShare ? 64 : max(64, (limit - bytes.count) / (items.count - index))
        let size = bytes.count
        let outcome = members[slot].write(
          &item,
          to: &bytes,
          limit: limit,
          share: share,
          entryLimit: entrySizeLimit,
          now: now
        )
        isEmpty = isEmpty && bytes.count == size
        missCount = outcome == .bufferFull ? missCount + 1 : 0
        sentCount += item.sentCount
        item.sentCount = 0
        switch outcome {
        case .complete: break
        case .partial: served.append(item)
        case .bufferFull: remaining.append(item)
        case .needsStream: needsStream = true
        }
      }
    }
    pending = remaining + served
    node.metrics.entriesOut += sentCount
    guard let flagsOffset else { return nil }
    if isEmpty, !needsStream {
      node.outbox.packets.removeLast()
      node.metrics.deltasOut -= 1
      return nil
    }
    return SentDelta(flagsOffset: flagsOffset, needsStream: needsStream)
  }

  /// Sends a peer the tombstones of members that it considers live, and pings some of those
  /// members.
  ///
  /// A member that is still running refutes its tombstone and rejoins.
  private static func sendTombstonesAndPings(
    _ tombstones: [MemberKey],
    to source: Endpoint,
    peer: MemberKey,
    _ node: inout LocalNode
  ) {
    var keys = tombstones
    node.random.shuffle(&keys)
    guard node.configuration.burst > 2 || node.random.chance(1, outOf: 2) else {
      // Send only a ping. The burst has room for just one packet, because its last packet is
      // reserved for requests to the peer.
      return node.pingExpired(keys[0], by: peer, at: source)
    }
    Self.sendTombstones(keys, to: source, &node)
    for key in keys.prefix(max(0, node.configuration.burst - 2)) {
      node.pingExpired(key, by: peer, at: source)
    }
  }

  /// Sends the statuses from the given members' tombstones.
  private static func sendTombstones(
    _ keys: [MemberKey],
    to target: Endpoint,
    _ node: inout LocalNode
  ) {
    let tombstones = node.tombstones
    let now = node.clock
    let flagsOffset = Self.appendDelta(to: target, &node) { bytes, limit in
      for key in keys {
        let start = bytes.count
        tombstones.write(key, to: &bytes, now: now)
        guard bytes.count <= limit else {
          bytes.removeLast(bytes.count - start)
          return
        }
      }
    }
    if let flagsOffset { node.outbox.packets.setBits(Delta.Flags.final.rawValue, at: flagsOffset) }
  }

  /// Queues a delta packet whose sections `body` writes, and returns the offset of its flags.
  private static func appendDelta(
    to target: Endpoint,
    size: Int = .max,
    _ node: inout LocalNode,
    _ body: (inout [UInt8], Int) -> Void
  ) -> Int? {
    let size = min(
      size,
      node.configuration.maximumPacketSize,
      node.outbox.packets.remainingQuota(for: target)
    )
    guard size > PacketHeader.size else { return nil }
    node.metrics.deltasOut += 1
    let start = node.send(.delta, to: target) { bytes in
      let start = bytes.count - PacketHeader.size
      bytes.append(0)
      body(&bytes, start + (Mutation.overfillPackets.isEnabled ? size + 8 : size))
    }
    return start.map { $0 + PacketHeader.size }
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
    /// The members for which the sender has further updates.
    var behind: [MemberKey] = []
    /// The members that the sender considers live, but that have a member tombstone here.
    var tombstones: [MemberKey] = []
  }

  /// Continues the exchange after a delta packet; only the last packet of a burst is answered.
  ///
  /// If `isPaced`, pulls ask for the rest instead.
  mutating func continueExchange(
    after result: DeltaResult,
    from peer: MemberKey,
    at source: Endpoint,
    isPaced: Bool,
    _ node: inout LocalNode
  ) {
    let flags = result.flags
    if !result.tombstones.isEmpty {
      Self.sendTombstonesAndPings(result.tombstones, to: source, peer: peer, &node)
    }
    guard !node.isSuperseded else { return }
    let mustWait = isPaced || !result.tombstones.isEmpty && node.configuration.burst == 1
    let wanted = exchanges.update(peer) { $0.recordDelta(result, isFinal: flags.contains(.final)) }
    guard flags.contains(.final) else { return }
    // The answer to a pull asks for a stream only if it must, or if both links are free.
    if flags.contains(.stream), result.answer != nil || !isPaced {
      requestSync(with: peer, at: source, for: .download, &node)
    } else if result.hasProgress, flags.contains(.more), !mustWait {
      Self.sendDigest(to: source, &node)
    } else if !wanted.isEmpty, !mustWait {
      Self.pull(wanted, from: source, &node)
    }
  }
}

extension Exchange {
  /// Updates the exchange's counters after a digest.
  fileprivate mutating func recordDigest(_ diff: DigestDiff, isPaced: Bool, _ node: inout LocalNode)
  {
    unansweredCount = 0
    // A request was in vain only if the update hasn't arrived in any way, such as in a push.
    if isPaced || requested.map({ $0 != node.members.request(for: $0.key) }) ?? false {
      noProgressCount = 0
    }
    if !diff.wanted.isEmpty {
      beginWaiting(at: node.clock)
      noProgressCount += 1
      requested = node.members.request(for: diff.wanted[node.random.index(diff.wanted.count)].key)
    }
    if diff.missing.contains(where: { $0.key == node.key && $0.needsIdentity }) {
      introductionCount += 1
    } else if diff.confirmedVersion != nil {
      introductionCount = 0
    }
  }

  /// Records the result of a delta packet.
  ///
  /// Returns the members to request if the packet is the last of its burst.
  fileprivate mutating func recordDelta(
    _ result: AntiEntropy.DeltaResult,
    isFinal: Bool
  ) -> [MemberKey] {
    unansweredCount = 0
    hasProgress = hasProgress || result.hasProgress
    for key in result.behind where !behind.contains(key) {
      if behind.count < Self.behindLimit { behind.append(key) }
    }
    guard isFinal else { return [] }
    defer {
      behind = []
      hasProgress = false
    }
    guard hasProgress else { return [] }
    noProgressCount = 0
    return behind
  }
}
