/// Finds out what two nodes hold differently, and sends each what it lacks.
///
/// A heartbeat tells a sum over all that its sender holds. Where it differs, digests say of which
/// members one has more, deltas bring that, and a stream what is too large for packets.
struct AntiEntropy: Sendable {
  var exchanges = ExchangeTable()
  /// The exchanges over streams that both sides have begun.
  var syncs: [StreamSync] = []
  /// Where the last delta's rotation among members stopped.
  private var rotation = MemberKey.lowest
  /// The latest members that were asked for since a push showed that there is more.
  var pulls = RecentPulls()
  private(set) var catchUp = CatchUp()
}

// MARK: Heartbeats

extension AntiEntropy {
  /// A peer's heartbeat says that the two hold the same.
  mutating func noteAgreement(with peer: MemberKey) {
    guard exchanges.find(peer) != nil else { return }
    exchanges.update(peer) { $0.noteAgreement() }
  }

  /// A peer's heartbeat says that it holds something else: it is told what this node holds.
  ///
  /// Says whether a heartbeat is to tell it, since it lacks too many members for a digest to help.
  mutating func noteDifference(
    in heartbeat: Heartbeat,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    var isTold = false
    let sender = CatchUp.Peer(key: peer, source: source, memberCount: heartbeat.memberCount)
    switch catchUp.step(after: sender, &node) {
    case .compare: break
    case .tell: isTold = true
    case .wait: return false
    case .fetch(let best):
      requestSync(with: best.key, at: best.source, isFallback: false, &node)
      return false
    }
    let isStuck = exchanges.update(peer) { exchange in
      // A peer that is told may wait a little before it fetches, and sends early heartbeats then.
      if heartbeat.isScheduled || !isTold { exchange.unanswered += 1 }
      return exchange.isStuck
    }
    guard isStuck || !isTold else { return true }
    if isStuck { requestSync(with: peer, at: source, isFallback: true, &node) }
    Self.sendDigest(to: source, &node)
    return false
  }
}

// MARK: Deltas

extension AntiEntropy {
  /// Answers a digest, whose format has been checked, with what its sender lacks, and asks for what
  /// this node lacks; returns which version of this node's state the sender has, if it said so.
  mutating func takeDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) -> Version? {
    guard !node.quirks.act(at: .muteDigest) else { return nil }
    // More than fit in the answer need not be listed, however many there are.
    let size = min(
      node.configuration.burst * node.configuration.maximumPacketSize,
      node.outbox.packets.room(to: source)
    )
    var answer = DigestAnswer(strangerLimit: size / Section.wholeSizeMinimum)
    Self.compare(bytes, start, &answer, &node)
    // One packet of the burst is for the digest that goes back, one for tombstones, and one for an
    // instance that may go on although a later one of its name took its place here. Where the burst
    // is too small for all, tombstones go first: of each it is told once a second at most.
    let overtaken = answer.tombstones.filter { node.tombstones.find($0)?.isReplaced == true }
    let reserved = (answer.tombstones.isEmpty ? 0 : 1) + (overtaken.isEmpty ? 0 : 1)
    let room = max(0, node.configuration.burst - reserved)
    let hasSent =
      room > 0
      && sendDeltas(
        answer,
        to: source,
        count: max(1, room - 1),
        keeping: answer.sizeEstimate,
        &node
      )
    let pings =
      !overtaken.isEmpty && (node.configuration.burst > 1 || node.random.chance(1, outOf: 2))
    if !answer.tombstones.isEmpty, node.configuration.burst > 1 || !pings {
      Self.sendTombstones(answer.tombstones, to: source, &node)
    }
    if pings {
      node.pingExpired(overtaken[node.random.index(overtaken.count)], by: peer, at: source)
    }
    let (isStuck, isRefused) = exchanges.update(peer) { [key = node.key] exchange in
      exchange.take(answer, own: key)
      return (exchange.isStuck, exchange.isRefused)
    }
    // A peer that refuses this node says why only by stream.
    if isStuck || isRefused { requestSync(with: peer, at: source, isFallback: isStuck, &node) }
    if !answer.isEmpty, room > (hasSent ? 1 : 0) {
      Self.sendDigest(to: source, &node) { members, bytes, limit in
        answer.write(to: &bytes, limit: limit, members)
      }
    }
    return answer.confirmed
  }

  /// Sends what is owed by `answer` in at most `count` packets, fairly filled; says whether any was
  /// sent.
  ///
  /// Of what a stranger may be sent, `reserve` bytes, at most half, are kept for the digest that
  /// goes back.
  private mutating func sendDeltas(
    _ answer: DigestAnswer,
    to target: Endpoint,
    count: Int,
    keeping reserve: Int,
    _ node: inout LocalNode
  ) -> Bool {
    guard !answer.owed.isEmpty else { return false }
    var rest = inOrderOfNeed(answer.owed, &node)
    let room = node.outbox.packets.room(to: target)
    let share = room - min(reserve, room / 2)
    let size = max(1, min(node.configuration.maximumPacketSize, share))
    let count = min(node.quirks.act(at: .singlePacket) ? 1 : count, share / size)
    var flags: Delta.Flags =
      Self.isForStream(answer, node) || node.quirks.act(at: .eagerStream) ? .stream : []
    var flagsOffset: Int?
    for packet in 0..<count {
      // Who has no room for more members is to hear of those that it knows all the same.
      if packet > 0, packet == count - 1 {
        rest = rest.filter(\.isOfKnown) + rest.filter { !$0.isOfKnown }
      }
      guard let filled = Self.sendDelta(&rest, to: target, size: size, &node) else {
        // Nothing at all fitted: what is left is too large for a packet.
        if !rest.isEmpty { flags.insert(.stream) }
        break
      }
      flagsOffset = filled.flagsOffset
      if filled.needsStream { flags.insert(.stream) }
      if rest.isEmpty || (packet == 0 && flags.contains(.stream)) { break }
    }
    if flagsOffset == nil, flags.contains(.stream) {
      flagsOffset = Self.appendDelta(to: target, &node) { _, _ in }
    }
    guard let flagsOffset else { return false }
    flags.insert(.final)
    if !rest.isEmpty || answer.omittedCount > 0 { flags.insert(.more) }
    node.outbox.packets.setBits(flags.rawValue, at: flagsOffset)
    return true
  }

  /// Updates about who is there come first, then members in rotation, so that none starves.
  private mutating func inOrderOfNeed(_ owed: [Owed], _ node: inout LocalNode) -> [Owed] {
    let urgent = owed.filter { $0.needsIdentity || $0.needsStatus }
    if node.quirks.act(at: .jumpyRotation) { rotation = MemberKey(rawValue: node.quirks.number()) }
    let others = owed.filter { !$0.needsIdentity && !$0.needsStatus }.sorted { $0.key < $1.key }
    let start = others.firstIndex { $0.key > rotation } ?? 0
    if let last = others.last, start < others.count {
      rotation = start == 0 ? others[0].key : others[start].key
      if rotation >= last.key { rotation = .lowest }
    }
    return urgent + others[start...] + others[..<start]
  }

  /// Says whether more is owed than packets should carry.
  ///
  /// Members that the peer does not know and that are not listed are taken to be as large as those
  /// that are, which is a guess: if it is wrong, packets or a stream bring the rest, later.
  private static func isForStream(_ answer: DigestAnswer, _ node: LocalNode) -> Bool {
    let limit = node.configuration.streamThreshold
    var size = 0
    var strangerSize = 0
    var strangerCount = 0
    for item in answer.owed {
      guard let slot = node.members.slot(of: item.key) else { continue }
      let state = node.members.state(slot)
      switch state.offer(to: item.replica) {
      case .nothing: continue
      case .snapshot: return true
      case .plain: break
      }
      let before = size
      state.forEach(after: item.replica.version) { entry in
        size += entry.size + 6
        return size <= limit
      }
      guard size <= limit else { return true }
      guard item.needsIdentity else { continue }
      strangerCount += 1
      strangerSize += size - before
    }
    return size + strangerSize * answer.omittedCount / max(strangerCount, 1) > limit
  }

  /// How many in a row that do not fit end a packet.
  private static var missLimit: Int { 8 }

  private struct Filled {
    var flagsOffset: Int
    var needsStream: Bool
  }

  /// Sends one packet of what is owed, and leaves in `owed` what did not fit; nil if nothing did.
  private static func sendDelta(
    _ owed: inout [Owed],
    to target: Endpoint,
    size: Int,
    _ node: inout LocalNode
  ) -> Filled? {
    var rest: [Owed] = []
    var isEmpty = true
    var needsStream = false
    var sentCount = 0
    var missCount = 0
    let entrySizeLimit =
      node.configuration.maximumPacketSize - PacketHeader.size - 1 - Section.overhead
      - Section.stateOverhead
    let known = node.members
    let now = node.clock
    let items = owed
    let isShort = node.quirks.act(at: .shortShares)
    let flagsOffset = Self.appendDelta(to: target, size: size, &node) { bytes, limit in
      for (index, item) in items.enumerated() {
        guard limit - bytes.count > Section.overhead, missCount < Self.missLimit else {
          rest += items[index...]
          return
        }
        guard let slot = known.slot(of: item.key) else { continue }
        var item = item
        let share = isShort ? 64 : max(64, (limit - bytes.count) / (items.count - index))
        let size = bytes.count
        let outcome = known[slot].write(
          &item,
          to: &bytes,
          limit: limit,
          share: share,
          entryLimit: entrySizeLimit,
          now: now
        )
        isEmpty = isEmpty && bytes.count == size
        missCount = outcome == .noRoom ? missCount + 1 : 0
        sentCount += item.sentCount
        item.sentCount = 0
        switch outcome {
        case .complete: break
        case .partial, .noRoom: rest.append(item)
        case .needsStream: needsStream = true
        }
      }
    }
    owed = rest
    node.metrics.entriesOut += sentCount
    guard let flagsOffset else { return nil }
    if isEmpty, !needsStream {
      node.outbox.packets.removeLast()
      node.metrics.deltasOut -= 1
      return nil
    }
    return Filled(flagsOffset: flagsOffset, needsStream: needsStream)
  }

  /// Sends a peer the tombstones of members that it takes for live, and pings some of those: one
  /// that lives refutes its tombstone, and joins again.
  private static func tellOfTombstones(
    _ tombstones: [MemberKey],
    to source: Endpoint,
    of peer: MemberKey,
    _ node: inout LocalNode
  ) {
    var keys = tombstones
    node.random.shuffle(&keys)
    guard node.configuration.burst > 2 || node.random.chance(1, outOf: 2) else {
      // There is room for one packet, as the last is for what is asked of the peer.
      return node.pingExpired(keys[0], by: peer, at: source)
    }
    Self.sendTombstones(keys, to: source, &node)
    for key in keys.prefix(max(0, node.configuration.burst - 2)) {
      node.pingExpired(key, by: peer, at: source)
    }
  }

  /// Sends the statuses in some members' tombstones.
  private static func sendTombstones(
    _ keys: [MemberKey],
    to target: Endpoint,
    _ node: inout LocalNode
  ) {
    let known = node.tombstones
    let now = node.clock
    let flagsOffset = Self.appendDelta(to: target, &node) { bytes, limit in
      for key in keys {
        let start = bytes.count
        known.write(key, to: &bytes, now: now)
        guard bytes.count <= limit else {
          bytes.removeLast(bytes.count - start)
          return
        }
      }
    }
    if let flagsOffset { node.outbox.packets.setBits(Delta.Flags.final.rawValue, at: flagsOffset) }
  }

  /// Queues a delta packet whose sections `body` writes; returns where its flags lie.
  private static func appendDelta(
    to target: Endpoint,
    size: Int = .max,
    _ node: inout LocalNode,
    _ body: (inout [UInt8], Int) -> Void
  ) -> Int? {
    let size = min(size, node.configuration.maximumPacketSize, node.outbox.packets.room(to: target))
    guard size > PacketHeader.size else { return nil }
    node.metrics.deltasOut += 1
    let start = node.send(.delta, to: target) { bytes in
      let start = bytes.count - PacketHeader.size
      bytes.append(0)
      body(&bytes, start + (PlantedFault.overfillPackets.isPlanted ? size + 8 : size))
    }
    return start.map { $0 + PacketHeader.size }
  }
}

// MARK: After deltas

extension AntiEntropy {
  /// What a packet with deltas has brought.
  struct Findings {
    /// Something was new.
    var hasProgress = false
    /// Members of which the sender has more.
    var behind: [MemberKey] = []
    /// Members that the sender holds for live, and that have a member tombstone here.
    var tombstones: [MemberKey] = []
  }

  /// Goes on after a packet with deltas; only the last one of a burst is answered.
  mutating func goOn(
    after found: Findings,
    _ flags: Delta.Flags,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    if !found.tombstones.isEmpty {
      Self.tellOfTombstones(found.tombstones, to: source, of: peer, &node)
    }
    guard !node.isSilent else { return }
    let isSpent = !found.tombstones.isEmpty && node.configuration.burst == 1
    let wanted = exchanges.update(peer) { $0.take(found, isFinal: flags.contains(.final)) }
    guard flags.contains(.final) else { return }
    if flags.contains(.stream) {
      requestSync(with: peer, at: source, isFallback: false, &node)
    } else if found.hasProgress, flags.contains(.more), !isSpent {
      Self.sendDigest(to: source, &node)
    } else if !wanted.isEmpty, !isSpent {
      Self.pull(wanted, from: source, &node)
    }
  }
}

extension Exchange {
  /// Notes what a digest has shown.
  fileprivate mutating func take(_ answer: DigestAnswer, own: MemberKey) {
    unanswered = 0
    if !answer.wanted.isEmpty { fruitless += 1 }
    if answer.owed.contains(where: { $0.key == own && $0.needsIdentity }) {
      introductions += 1
    } else if answer.confirmed != nil {
      introductions = 0
    }
  }

  /// Notes what a packet has brought; returns what to ask for after the last one.
  fileprivate mutating func take(
    _ found: AntiEntropy.Findings,
    isFinal: Bool
  ) -> [MemberKey] {
    unanswered = 0
    hasProgress = hasProgress || found.hasProgress
    for key in found.behind where !behind.contains(key) {
      if behind.count < Self.behindLimit { behind.append(key) }
    }
    guard isFinal else { return [] }
    defer {
      behind = []
      hasProgress = false
    }
    guard hasProgress else { return [] }
    fruitless = 0
    return behind
  }
}
