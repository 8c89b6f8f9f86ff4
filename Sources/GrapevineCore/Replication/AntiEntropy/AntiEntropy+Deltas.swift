// Writes the delta packets of an exchange.
extension AntiEntropy {
  /// Sends the updates that the peer lacks in at most `count` packets, shared fairly among members.
  ///
  /// An unknown sender has a limited byte budget. Up to `reserve` bytes, but at most half of that
  /// budget, are kept for the reply digest. Returns whether any packet was sent.
  mutating func sendDeltas(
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
      switch state.deltaKind(for: item.replica) {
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
  static func sendTombstonesAndPings(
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
  static func sendTombstones(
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
  static func appendDelta(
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
