/// Sends a peer what its pull or its digest shows that it lacks.
struct PullAnswers: Sendable {
  var transfers: Transfers = Transfers()
  var parcels: Parcels = Parcels()

  /// The least share of an answer that a member gets in its turn, in bytes.
  ///
  /// Smaller shares would fill the answer with the headers of sections.
  private static var minimumShare: Int { 512 }
  /// The number of sections that don't fit, after which an answer counts as full.
  private static var missLimit: Int { 8 }

  /// Answers a pull within its window, and returns whether something didn't fit.
  ///
  /// The answer has at least one packet, so that the peer can ask again.
  mutating func answer(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    _ links: Links,
    from peer: MemberKey,
    at target: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    var (packets, flags) =
      pull.wantsParcel
      ? packParcel(pull, diff, for: peer, node) : packEntries(pull, diff, links, for: peer, &node)
    Signal.answer(pull.sequence, packetCount: UInt8(packets.count))
      .writeSection(of: node.key, to: &packets[packets.count - 1])
    Self.send(packets, flags: flags, to: target, &node)
    return flags.contains(.more)
  }

  /// Answers the digest of an exchange in at most `count` packets, and returns whether it sent any.
  mutating func answer(
    _ diff: DigestDiff,
    count: Int,
    _ links: Links,
    from peer: MemberKey,
    at target: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    // A detached peer pulls all entries anyway, and newer ones would make its transfers skip keys.
    let missing = links.isPeerFull ? diff.missing.filter(\.isAboutMembership) : diff.missing
    guard !missing.isEmpty else { return false }
    // An unknown address has a quota, of which the reply digest gets up to half.
    var quota = node.outbox.packets.remainingQuota(for: target)
    quota -= min(diff.sizeEstimate, quota / 2)
    let needsStream = Self.needsStream(diff, node) || node.injectedFaults.fires(at: .eagerStream)
    let isShort = needsStream || !links.areFree || node.injectedFaults.fires(at: .singlePacket)
    let limit = isShort ? 1 : max(1, min(count, quota / node.configuration.maximumPacketSize))
    var packer = SectionPacker(size: Self.room(within: quota, node), packetLimit: limit)
    var flags = pack(missing, into: &packer, for: peer, links, &node)
    if needsStream { flags.insert(.stream) }
    if diff.omittedCount > 0 { flags.insert(.more) }
    if !links.areFree { flags = [] }
    guard !packer.packets.isEmpty || flags.contains(.stream) else { return false }
    Self.send(packer.packets.isEmpty ? [[]] : packer.packets, flags: flags, to: target, &node)
    return true
  }

  /// Returns the room for sections in a delta of at most `quota` bytes.
  static func room(within quota: Int, _ node: borrowing LocalNode) -> Int {
    let room = min(node.configuration.maximumPacketSize, quota) - PacketHeader.size - 1
    return Mutation.overfillPackets.isEnabled ? room + 8 : room
  }

  /// Sends a burst of deltas, of which the last has the flags.
  static func send(
    _ packets: [[UInt8]],
    flags: Delta.Flags,
    to target: Endpoint,
    _ node: inout LocalNode
  ) {
    for (index, packet) in packets.enumerated() {
      let start = node.send(.delta, to: target) { bytes in
        bytes.append(index == packets.count - 1 ? flags.union(.final).rawValue : 0)
        bytes += packet
      }
      if start != nil { node.metrics.deltasOut += 1 }
    }
  }

  private mutating func packParcel(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    for peer: MemberKey,
    _ node: borrowing LocalNode
  ) -> ([[UInt8]], Delta.Flags) {
    guard let item = diff.missing.first, let slot = node.members.slot(of: item.key) else {
      return ([[]], [])
    }
    var record = node.members[slot]
    record.state = transfers.state(for: item, of: peer, node.members) ?? record.state
    transfers.keep(record, for: peer, node)
    let pieces = parcels.parcel(of: record, after: item.replica, for: peer, node)?
      .pieces(from: pull.offset, count: (pull.window + 1) / 2, size: Collector.capacity(node))
    return (pieces ?? [[]], .more)
  }

  private mutating func packEntries(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    _ links: Links,
    for peer: MemberKey,
    _ node: inout LocalNode
  ) -> ([[UInt8]], Delta.Flags) {
    // This size leaves room for the end of the answer.
    let (size, isPaced) = (Collector.capacity(node), pull.isPaced || !links.areFree)
    let limit = min(node.configuration.burst, max(1, pull.window / PullRequest.answersPerWindow))
    let isResumed =
      diff.missing.first.flatMap { transfers.state(for: $0, of: peer, node.members) } != nil
    var packer = SectionPacker(size: size, packetLimit: limit, pieceLimit: PullRequest.windowLimit)
    // A stream is faster for much data, but fills the queue of a link that is already full.
    var flags: Delta.Flags =
      isPaced || !Self.needsStream(diff, node)
      ? pack(diff.missing, into: &packer, for: peer, links, &node) : .stream
    let rest = packer.packets.dropFirst(isResumed ? pull.offset / (size - Piece.overhead) : 0)
    var packets = rest.isEmpty ? [[]] : Array(rest)
    let isFree = links.areFree && (!pull.isPaced || pull.window == PullRequest.windowLimit)
    if !isFree, packets.count > limit {
      packets.removeLast(packets.count - limit)
      flags.insert(.more)
    }
    return (packets, flags)
  }

  /// Fills an answer, in which the members take turns, and returns its flags.
  private mutating func pack(
    _ missing: [PendingSection],
    into packer: inout SectionPacker,
    for peer: MemberKey,
    _ links: Links,
    _ node: inout LocalNode
  ) -> Delta.Flags {
    var queue = Self.ordered(missing, &node)
    var share = max(Self.minimumShare, packer.capacity / max(1, queue.count))
    if node.injectedFaults.fires(at: .shortShares) { share = 64 }
    var (flags, index, missCount): (Delta.Flags, Int, Int) = ([], 0, 0)
    while index < queue.count, missCount < Self.missLimit, !packer.isOverfull {
      var item = queue[index]
      index += 1
      guard let slot = node.members.slot(of: item.key) else { continue }
      var record = node.members[slot]
      if let upload = links.upload, upload.key == item.key, upload.state.continues(item.replica) {
        record.state = upload.state
      }
      record.state = transfers.state(for: item, of: peer, node.members) ?? record.state
      let start = packer.packets.count
      let outcome = packer.add(&item, of: record, share: share, now: node.clock)
      node.metrics.entriesOut += exchange(&item.sentCount, with: 0)
      if outcome == .partial || packer.packets.count > start + 1, node.members.contains(peer) {
        transfers.keep(record, for: peer, node)
      }
      switch outcome {
      case .complete: break
      case .partial: queue.append(item)
      case .bufferFull: missCount += 1
      case .needsStream: flags.insert(.stream)
      }
    }
    return index < queue.count || missCount > 0 ? flags.union(.more) : flags
  }

  /// Returns the statuses first, and then new members and random changes in turn.
  private static func ordered(_ missing: [PendingSection], _ node: inout LocalNode)
    -> [PendingSection]
  {
    guard missing.count > 1 else { return missing }
    var (queue, changes): ([PendingSection], [PendingSection]) = (
      [], missing.filter { !$0.isAboutMembership }
    )
    node.random.shuffle(&changes)
    queue.reserveCapacity(missing.count)
    queue += missing.lazy.filter { $0.needsStatus && !$0.needsIdentity }
    // A peer at its member limit refuses all new members, so they must not fill the answer.
    var rest = changes[...]
    for member in missing where member.needsIdentity {
      queue.append(member)
      if let change = rest.popFirst() { queue.append(change) }
    }
    queue += rest
    if node.injectedFaults.fires(at: .randomRotation) { node.random.shuffle(&queue) }
    return queue
  }

  /// Returns whether the peer needs a snapshot, or lacks more than `streamThreshold` bytes.
  ///
  /// For members that `diff` omits, the estimate uses the average size of the new members that
  /// `diff` does list. If the estimate is wrong, a later exchange delivers the rest.
  private static func needsStream(_ diff: DigestDiff, _ node: LocalNode) -> Bool {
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
}
