// Runs the exchanges that go over streams. A stream without such an exchange is ignored.
extension Replication {
  mutating func beginSync(on id: StreamID, _ node: inout LocalNode) {
    antiEntropy.beginSync(on: id, &node)
  }

  /// Opens a stream to a member whose packets don't arrive.
  mutating func syncWithoutPackets(with peer: MemberKey, _ node: inout LocalNode) {
    guard isPathAtFault(to: peer, at: node.clock), let slot = node.members.slot(of: peer) else {
      return
    }
    addAnnouncedGaps(from: peer, node)
    antiEntropy.requestSync(
      with: peer,
      at: node.members.endpoint(inSlot: slot),
      for: .fallback,
      maxBackoff: 8 * node.interval,
      &node
    )
  }

  /// Returns whether lost packets show a broken path, and not just a full link.
  func isPathAtFault(to peer: MemberKey, at now: Instant) -> Bool {
    flow.links(to: peer, at: now).areFree || flow.pulls.failures.isPathBroken(at: now)
  }

  /// Keeps the gaps that streams have shown, for a node that gets no digest in a packet.
  mutating func addAnnouncedGaps(from peer: MemberKey, _ node: borrowing LocalNode) {
    for member in node.members.liveSlots(on: Arc(excluding: node.key)) {
      let record = node.members[member]
      guard record.announcedVersion > record.state.version else { continue }
      flow.addGap(Hint(key: record.key, version: record.announcedVersion), from: peer, .push, node)
    }
  }

  /// Gives the peer the next round's extra heartbeat, so that its digest shows what to pull.
  ///
  /// The answer that sent this node to a stream may have named no version.
  func handleFailedDownload(from peer: MemberKey?, _ node: inout LocalNode) {
    if let peer, flow.pulls.gaps.areResting { node.connections.extraPeer = peer }
  }

  /// Removes a closed stream's exchange, and returns whether that exchange delivered an update.
  @discardableResult
  mutating func endSync(on id: StreamID) -> Bool { antiEntropy.endSync(on: id) }

  mutating func endAllSyncs() { antiEntropy.syncs = [] }

  func isSyncing(on id: StreamID) -> Bool { antiEntropy.indexOfSync(on: id) != nil }

  func hasReceivedDone(on id: StreamID) -> Bool { isSync(on: id) { $0.hasReceivedDone } }

  func isSyncDone(on id: StreamID) -> Bool {
    isSync(on: id) { $0.hasReceivedDone && $0.hasSentDone }
  }

  func shouldAnnouncePeer(on id: StreamID) -> Bool { isSync(on: id) { $0.shouldAnnouncePeer } }

  private func isSync(on id: StreamID, _ predicate: (StreamSync) -> Bool) -> Bool {
    antiEntropy.indexOfSync(on: id).map { predicate(antiEntropy.syncs[$0]) } ?? false
  }
}

// MARK: Sending

extension Replication {
  /// Queues a stream's next message, and returns whether there was one.
  mutating func prepareMessage(on id: StreamID, _ node: inout LocalNode) -> Bool {
    guard let index = antiEntropy.indexOfSync(on: id) else { return false }
    return antiEntropy.syncs[index].prepareMessage(&node)
  }

  /// Returns a waiting stream whose turn to download has come.
  mutating func nextDownload(_ node: inout LocalNode) -> StreamID? {
    antiEntropy.nextDownload(&node)
  }
}

// MARK: Receiving

extension Replication {
  mutating func recordReceived(_ size: Int, on id: StreamID, _ node: inout LocalNode) {
    antiEntropy.recordReceived(size, on: id, &node)
  }

  /// Handles a digest, and returns the version of this node's state that the peer has, if it says.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ reader: WireReader,
    on id: StreamID,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Version? {
    guard let index = antiEntropy.indexOfSync(on: id) else { return nil }
    return try antiEntropy.syncs[index].handleDigest(bytes, reader, &node)
  }

  /// Stores a part of a snapshot, and returns whether that was progress.
  mutating func stage(
    _ section: Section,
    _ bytes: Span<UInt8>,
    on id: StreamID,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Bool {
    guard let index = antiEntropy.indexOfSync(on: id) else { return false }
    let othersSize = antiEntropy.stagedSize - antiEntropy.syncs[index].snapshots.stagedSize
    return try antiEntropy.syncs[index].snapshots
      .stage(section, bytes, othersSize: othersSize, &node)
  }

  /// Records that a stream has brought something new about a member.
  mutating func recordProgress(of key: MemberKey, on id: StreamID, _ node: inout LocalNode) {
    guard let index = antiEntropy.indexOfSync(on: id) else { return }
    if let slot = node.members.slot(of: key) { applyEarlySections(of: key, slot, &node) }
    antiEntropy.syncs[index].hasProgress = true
    node.outbox.arrivals.record(at: node.clock)
    node.streams.recordProgress(at: node.clock, on: id)
  }

  /// Records a message that has brought nothing new.
  mutating func recordStale(size: Int, on id: StreamID) {
    guard let index = antiEntropy.indexOfSync(on: id) else { return }
    antiEntropy.syncs[index].download?.staleSize += size
  }

  /// Records that the peer has sent everything, and returns whether any of that was new.
  mutating func recordDone(on id: StreamID) -> Bool {
    guard let index = antiEntropy.indexOfSync(on: id) else { return false }
    antiEntropy.syncs[index].hasReceivedDone = true
    return antiEntropy.syncs[index].hasProgress
  }
}

// MARK: Back-off

extension Replication {
  /// Shortens the back-off after a peer refused a stream as busy.
  ///
  /// A busy peer may have capacity again soon, whereas other failures are likely to repeat.
  mutating func recordBusy(_ peer: MemberKey, _ node: inout LocalNode) {
    let soon = node.clock.advanced(by: node.random.time(in: .milliseconds(250) ... .seconds(1)))
    antiEntropy.exchanges.update(peer) { exchange in
      exchange.streamBackoff = exchange.streamBackoff.half
      exchange.streamAllowedAt = min(exchange.streamAllowedAt, soon)
    }
  }

  /// Records that this node hit a limit and refused state from a stream message of `size` bytes.
  mutating func recordOverLimit(_ size: Int, from peer: MemberKey, now: Instant) {
    antiEntropy.exchanges.update(peer) { $0.recordOverLimit(size, now: now) }
  }

  /// Handles a download that has ended without an update.
  mutating func recordEmptyDownload(from peer: MemberKey, now: Instant) {
    guard antiEntropy.exchanges.update(peer, { $0.excuseFirstStream() }) else { return }
    flow.pulls.resumeGaps(now: now)
  }

  /// Resets the back-off after a stream to a peer delivered an update.
  mutating func recordSync(with peer: MemberKey, now: Instant) {
    antiEntropy.exchanges.update(peer) { $0.endBackoff() }
    flow.pulls.resumeGaps(now: now)
  }
}
