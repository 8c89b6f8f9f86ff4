// Sends and compares digests, to find the members for which one of two nodes has newer data.
extension AntiEntropy {
  /// Sends a digest of all members.
  ///
  /// The digest has one entry per member if that fits in a packet, and range fingerprints
  /// otherwise.
  static func sendDigest(to target: Endpoint, _ node: inout LocalNode) {
    Self.sendDigest(to: target, &node) { members, bytes, limit in
      _ = members.appendDigest(
        from: .lowest,
        through: .highest,
        to: &bytes,
        limit: limit
      )
    }
  }

  static func sendDigest(
    to target: Endpoint,
    _ node: inout LocalNode,
    _ body: (MemberTable, inout [UInt8], Int) -> Void
  ) {
    let faultLimit = node.injectedFaults.fires(at: .coarseDigest) ? 256 : Int.max
    let size = min(
      node.configuration.maximumPacketSize,
      faultLimit,
      node.outbox.packets.remainingQuota(for: target)
    )
    guard size >= PacketHeader.size + DigestRange.maximumSize + DigestEntry.maximumSize else {
      return
    }
    node.metrics.digestsOut += 1
    let members = node.members
    node.send(.digest, to: target) { bytes in
      body(members, &bytes, bytes.count - PacketHeader.size + size)
    }
  }

  /// Compares a validated digest with the member table, and collects the differences in `diff`.
  static func compare(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ diff: inout DigestDiff,
    _ node: inout LocalNode
  ) {
    var reader = start
    while !reader.isAtEnd {
      guard let range = try? DigestRange.read(bytes, &reader) else { return }
      diff.coversRange = diff.coversRange || range.hasBounds
      switch range.body {
      case .fingerprint(let sum, let count):
        let positions = node.members.positions(from: range.lower, through: range.upper)
        if sum != node.members.fingerprint(of: positions) || count != positions.count {
          diff.ranges.append((range.lower, range.upper))
        } else if range.lower <= node.key, node.key <= range.upper {
          diff.confirmedVersion = node.members.state(node.slot).version
        }
      case .entries(let count):
        Self.compareEntries(range, count, bytes, &reader, &diff, &node)
      case .wanted(let count):
        for _ in 0..<count {
          guard let entry = try? DigestEntry.read(bytes, &reader) else { return }
          if let pull = PullRequest(entry) {
            diff.pull = pull
          } else {
            Self.handleWanted(entry, &diff, &node)
          }
        }
      }
    }
  }

  private static func compare(
    _ theirs: DigestEntry,
    _ slot: Int,
    _ diff: inout DigestDiff,
    _ node: inout LocalNode
  ) {
    Self.adoptCompaction(theirs.progress.compacted, slot, &node)
    node.members.recordAnnouncedVersion(slot, theirs.progress.version)
    if theirs.key == node.key { Self.recordOwnReplica(theirs.progress, &diff, node) }
    let own = node.members.digestEntry(slot)
    guard own != theirs else { return }
    if node.members.state(slot).highestKnownVersion
      > max(own.progress.version, theirs.progress.version),
      node.members.isLive(slot)
    {
      diff.incomplete.append(slot)
    }
    let statusDiffers = own.statusHash != theirs.statusHash
    if statusDiffers || own.progress.isAhead(of: theirs.progress) {
      diff.missing.append(
        PendingSection(key: own.key, replica: theirs.progress, needsStatus: statusDiffers)
      )
    }
    if !statusDiffers, theirs.progress.version > own.progress.version, own.key != node.key {
      diff.gaps.append(Hint(key: own.key, version: theirs.progress.version))
    } else if statusDiffers || theirs.progress.isAhead(of: own.progress) {
      diff.wanted.append(own)
    }
  }

  private static func compareEntries(
    _ range: DigestRange,
    _ count: Int,
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    _ diff: inout DigestDiff,
    _ node: inout LocalNode
  ) {
    let positions = node.members.positions(from: range.lower, through: range.upper)
    var cursor = node.members.order.cursor(atOrAbove: range.lower)
    for _ in 0..<count {
      guard let theirs = try? DigestEntry.read(bytes, &reader) else { return }
      let (skipped, slot) = node.members.order.advance(&cursor, past: theirs.key)
      if !skipped.isEmpty { diff.addMissing(skipped, of: node.members) }
      if let slot {
        Self.compare(theirs, slot, &diff, &node)
      } else {
        Self.handleUnknown(theirs, &diff, &node)
      }
    }
    diff.addMissing(cursor.rank..<positions.upperBound, of: node.members)
  }

  /// Records how much of this node's own state the peer has.
  ///
  /// If the peer's compaction bound is above this node's, the peer would refuse this node's writes.
  /// This node then requests the peer's whole copy, and starts a new instance when that copy
  /// arrives.
  private static func recordOwnReplica(
    _ progress: Progress,
    _ diff: inout DigestDiff,
    _ node: LocalNode
  ) {
    diff.confirmedVersion = progress.version
    guard progress.compacted > node.members.state(node.slot).compacted else { return }
    diff.wanted.append(DigestEntry(key: node.key, progress: .none, statusHash: 0))
  }

  /// Adopts a member's compaction bound from a peer, if the local replica has reached that version.
  private static func adoptCompaction(_ compacted: Version, _ slot: Int, _ node: inout LocalNode) {
    guard compacted > 0 else { return }
    let known = node.members.state(slot).progress
    guard compacted > known.compacted, known.version >= compacted,
      node.members.key(inSlot: slot) != node.key
    else { return }
    node.members.update(slot) { $0.state.adopt(compacted: compacted) }
  }

  /// Handles a peer's request for a member.
  private static func handleWanted(
    _ entry: DigestEntry,
    _ diff: inout DigestDiff,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: entry.key) else { return }
    if entry.key == node.key { Self.recordOwnReplica(entry.progress, &diff, node) }
    Self.adoptCompaction(entry.progress.compacted, slot, &node)
    let own = node.members.digestEntry(slot)
    let isUnknown = entry.progress == .none && entry.statusHash == 0
    let section = PendingSection(
      key: entry.key,
      replica: entry.progress,
      needsIdentity: isUnknown,
      needsStatus: own.statusHash != entry.statusHash
    )
    if section.needsIdentity || section.needsStatus || own.progress.isAhead(of: entry.progress) {
      diff.missing.append(section)
    }
  }

  /// Handles a digest entry for an unknown member, usually by requesting the member.
  ///
  /// At `memberLimit`, only one request in eight is sent. Requests don't stop entirely, because the
  /// entry may be a new instance of a known member.
  ///
  /// If the member has a tombstone with the same status, nothing happens. If the statuses differ,
  /// this node sends the tombstone to the peer, at most once per second. It also requests the
  /// member, because the peer may have a later incarnation. A replaced instance is never requested.
  private static func handleUnknown(
    _ entry: DigestEntry,
    _ diff: inout DigestDiff,
    _ node: inout LocalNode
  ) {
    if let tombstone = node.tombstones.find(entry.key) {
      guard tombstone.status.shortHash != entry.statusHash else { return }
      // If this node knows a later instance, the peer will learn of it through gossip anyway.
      let hasSuccessor = tombstone.isReplaced && node.members.key(named: tombstone.id.name) != nil
      if !hasSuccessor, node.tombstones.allowSend(entry.key, now: node.clock) {
        diff.tombstones.append(entry.key)
      }
      guard !tombstone.isReplaced else { return }
    }
    guard node.members.count < node.configuration.memberLimit || node.random.chance(1, outOf: 8)
    else { return }
    diff.wanted.append(DigestEntry(key: entry.key, progress: .none, statusHash: 0))
  }

  /// Immediately requests members for which the peer has newer data.
  static func pull(
    _ keys: [MemberKey],
    on terms: PullRequest? = nil,
    from source: Endpoint,
    _ node: inout LocalNode
  ) {
    node.metrics.pullsOut += 1
    var diff = DigestDiff()
    diff.wanted = keys.map(node.members.request(for:))
    if let terms { diff.wanted.append(terms.entry) }
    Self.sendDigest(to: source, &node) { members, bytes, limit in
      diff.write(to: &bytes, limit: limit, members)
    }
  }
}

extension MemberTable {
  /// Returns the digest entry that asks for what this node lacks of a member, known or not.
  func request(for key: MemberKey) -> DigestEntry {
    slot(of: key).map { digestEntry($0) }
      ?? DigestEntry(key: key, progress: .none, statusHash: 0)
  }
}
