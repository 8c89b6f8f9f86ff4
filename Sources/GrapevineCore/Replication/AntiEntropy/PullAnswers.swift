/// Answers pulls, within the window that the peer has named.
package struct PullAnswers: Sendable {
  /// What the links allow an answer.
  struct Conditions {
    /// Whether the link of either node may be full.
    var isPaced: Bool
    /// Whether this node's link may be full, so that a second stream would only slow the first.
    var isScarce: Bool
  }

  /// A large entry that a peer fetches in several answers, even if it is overwritten meanwhile.
  private struct Transfer {
    let peer: MemberKey
    let key: MemberKey
    let pieces: [[UInt8]]
    var usedAt: Instant
  }

  private var transfers: [Transfer] = []
  /// The time until which the last stream that this node has offered may still be opened.
  private var streamExpectedUntil: Instant = .zero

  /// The maximum number of transfers; a further one replaces the oldest.
  package static var transferLimit: Int { 64 }
  /// The least share of an answer that a member gets in its turn, in bytes.
  ///
  /// Smaller shares would fill the answer with the headers of sections.
  private static var minimumShare: Int { 512 }

  var transferCount: Int { transfers.count }

  /// Sends what the peer lacks, and returns whether some of it didn't fit.
  ///
  /// The answer has at least one packet, so that the peer can ask again.
  mutating func answer(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    _ conditions: Conditions,
    from peer: MemberKey,
    at target: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    var (packets, flags) =
      resume(pull, diff, for: peer, node) ?? pack(pull, diff, conditions, for: peer, &node)
    if packets.isEmpty { packets = [[]] }
    if flags.contains(.stream), conditions.isScarce, !reserveStream(node) { flags.remove(.stream) }
    flags.insert(.final)
    let end = Signal.answer(pull.sequence, packetCount: UInt8(packets.count))
    for (index, packet) in packets.enumerated() {
      let isLast = index == packets.count - 1
      node.metrics.deltasOut += 1
      node.send(.delta, to: target) { [key = node.key] bytes in
        bytes.append(isLast ? flags.rawValue : 0)
        bytes += packet
        if isLast { end.writeSection(of: key, to: &bytes) }
      }
    }
    return flags.contains(.more)
  }

  /// Forgets the peers that haven't pulled since `time`.
  mutating func expire(before time: Instant) {
    if transfers.capacity > 0 { transfers = transfers.filter { $0.usedAt >= time } }
  }

  /// Returns whether no other stream is being served.
  ///
  /// A peer that is refused can fetch the same entries from the other end of that stream.
  private mutating func reserveStream(_ node: borrowing LocalNode) -> Bool {
    guard node.clock >= streamExpectedUntil,
      !node.streams.contains(where: { $0.isInbound && $0.purpose == .sync })
    else { return false }
    streamExpectedUntil = node.clock.advanced(by: node.interval.half)
    return true
  }

  /// Returns the next pieces of a transfer, if the pull continues one.
  private mutating func resume(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    for peer: MemberKey,
    _ node: borrowing LocalNode
  ) -> ([[UInt8]], Delta.Flags)? {
    guard let offset = pull.offset, offset > 0,
      let index = transfers.firstIndex(where: {
        $0.peer == peer && $0.key == diff.missing.first?.key
      })
    else { return nil }
    transfers[index].usedAt = node.clock
    let start = offset / (Collector.capacity(node) - Piece.overhead)
    return (Array(transfers[index].pieces.dropFirst(start).prefix(pull.packetLimit(node))), .more)
  }

  /// Returns the packets of a new answer, in which the members take turns.
  private mutating func pack(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    _ conditions: Conditions,
    for peer: MemberKey,
    _ node: inout LocalNode
  ) -> ([[UInt8]], Delta.Flags) {
    let isPaced = conditions.isPaced || pull.isPaced
    // A stream is faster for much data, but fills the queue of a link that is already full.
    guard isPaced || !AntiEntropy.needsStream(diff, node) else { return ([], .stream) }
    // This size leaves room for the end of the answer.
    let (size, limit) = (Collector.capacity(node), pull.packetLimit(node))
    var packer = SectionPacker(size: size, packetLimit: limit, pieceLimit: PullRequest.windowLimit)
    var queue: [PendingSection] = diff.missing
    node.random.shuffle(&queue)
    let share = max(Self.minimumShare, limit * size / max(1, queue.count))
    var (flags, index): (Delta.Flags, Int) = ([], 0)
    while index < queue.count, packer.packets.count <= limit {
      var item = queue[index]
      index += 1
      guard let slot = node.members.slot(of: item.key) else { continue }
      let start = packer.packets.count
      let outcome = packer.add(&item, of: node.members[slot], share: share, now: node.clock)
      node.metrics.entriesOut += exchange(&item.sentCount, with: 0)
      if packer.packets.count > start + 1 {
        transfers.removeAll { $0.peer == peer && $0.key == item.key }
        if transfers.count == Self.transferLimit { transfers.removeFirst() }
        let pieces = Array(packer.packets[start...])
        transfers.append(Transfer(peer: peer, key: item.key, pieces: pieces, usedAt: node.clock))
      }
      switch outcome {
      case .complete: break
      case .partial: queue.append(item)
      case .bufferFull: flags.insert(.more)
      case .needsStream: flags.insert(.stream)
      }
    }
    let packets = packer.packets.prefix(isPaced && pull.offset != nil ? limit : .max)
    if index < queue.count || packets.count < packer.packets.count { flags.insert(.more) }
    return (Array(packets), flags)
  }
}

extension PullRequest {
  /// Returns the number of packets in an answer.
  fileprivate func packetLimit(_ node: borrowing LocalNode) -> Int {
    min(node.configuration.burst, max(1, window / Self.answersPerWindow))
  }
}
