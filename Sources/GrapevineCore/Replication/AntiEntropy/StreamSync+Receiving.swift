// The receiving side of a stream exchange: handles the peer's digest and reassembles snapshots.
extension StreamSync {
  /// Handles a piece of the peer's digest, which must begin where the last one ended.
  ///
  /// Returns the version of this node's state that the peer has, if the piece shows it.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Version? {
    let rangeCount = try DigestRange.validate(bytes, start)
    var reader = start
    let range = try DigestRange.read(bytes, &reader)
    guard rangeCount == 1, case .entries(let count) = range.body, range.lower == expectedDigestKey
    else {
      throw .malformed
    }
    // Don't announce a peer that knows many members, because those members already know the peer.
    if count > node.configuration.catchUpThreshold { shouldAnnouncePeer = false }
    var diff = DigestDiff()
    AntiEntropy.compare(bytes, start, &diff, &node)
    isJoin = isJoin || diff.missing.contains(where: \.needsIdentity)
    pending += download?.isOneWay == true ? diff.missing.filter(\.needsStatus) : diff.missing
    // Verify one incomplete replica per piece of the digest. This is the place to do it, because a
    // stalled replica always leads to a stream exchange.
    if !diff.incomplete.isEmpty {
      node.verifyHighestVersion(diff.incomplete[node.random.index(diff.incomplete.count)])
    }
    if !diff.tombstones.isEmpty { sendTombstones(diff.tombstones, &node) }
    expectedDigestKey = range.upper < .highest ? MemberKey(rawValue: range.upper.rawValue + 1) : nil
    return diff.confirmedVersion
  }

  /// Buffers a piece of a snapshot, and applies the snapshot once it is complete.
  ///
  /// `othersSize` is the memory that other streams' partial snapshots use.
  mutating func stage(
    _ section: Section,
    _ bytes: Span<UInt8>,
    othersSize: Int,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Bool {
    guard let state = section.state else { return false }
    guard state.isContinued || beginSnapshot(of: section.key) else {
      throw .malformed
    }
    guard section.key != node.key, let slot = node.members.slot(of: section.key) else {
      // Discard the buffered pieces. If the member reappeared, its snapshot would be missing the
      // piece that is skipped here.
      staged = nil
      return true
    }
    var snapshot = StagedSnapshot(state)
    if state.isContinued {
      // Ignore the rest of a snapshot whose start was dropped because the member was unknown.
      guard let staged, staged.key == section.key,
        staged.snapshot.isContinued(by: state)
      else {
        self.staged = nil
        return false
      }
      snapshot = staged.snapshot
    }
    staged = nil
    if let runs = section.retained {
      guard snapshot.retain(runs, bytes),
        snapshot.retainedCount <= UInt64(node.configuration.entryLimits.entryCount)
      else { throw .malformed }
    }
    guard snapshot.add(state, bytes, limits: node.configuration.entryLimits) else {
      throw .malformed
    }
    guard node.checkCapacity(for: othersSize + snapshot.footprint, slot) else { return false }
    guard state.isComplete else {
      staged = (section.key, snapshot)
      return true
    }
    guard let outcome = node.apply(snapshot, to: slot) else { return false }
    if outcome.isForeign, node.members.isLive(slot), !hasSeenForeignState {
      // Two processes wrote under one identity. Only a new instance can repair that.
      hasSeenForeignState = true
      node.forceNewGeneration(slot)
    }
    return outcome.isNew
  }
}
