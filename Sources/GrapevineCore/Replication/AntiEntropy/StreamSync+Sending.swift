// The sending side of a stream exchange: this node's digest, then the updates that the peer lacks.
extension StreamSync {
  /// Queues the next message; returns false if there is none for now.
  mutating func prepareMessage(_ node: inout LocalNode) -> Bool {
    guard !hasSentDone, download?.isWaiting != true else { return false }
    if let from = nextDigestKey {
      nextDigestKey = sendDigest(from: from, &node)
      return true
    }
    guard node.streams.requestCapacity(on: stream) else { return false }
    if let payload = nextSections(&node) {
      node.metrics.deltasOut += 1
      node.streams.enqueue(.delta, payload, on: stream)
      return true
    }
    // Nothing may follow `done`, and a download has to keep its stream alive.
    guard hasQueuedAll, download == nil || hasReceivedDone else { return false }
    node.streams.enqueue(.done, on: stream)
    hasSentDone = true
    return true
  }

  /// Sends the digest for up to 1,500 members; returns the key to resume at, or nil when done.
  private func sendDigest(from lower: MemberKey, _ node: inout LocalNode)
    -> MemberKey?
  {
    let all = node.members.positions(from: lower, through: .highest)
    let part = all.prefix(1_500)
    let isLast = part.count == all.count
    let upper = isLast ? MemberKey.highest : node.members.key(at: part.upperBound - 1)
    var payload: [UInt8] = []
    DigestRange(lower: lower, upper: upper, body: .entries(count: part.count))
      .write(to: &payload)
    node.members.writeDigestEntries(at: part, to: &payload)
    node.streams.enqueue(.digest, payload, on: stream)
    return isLast ? nil : MemberKey(rawValue: upper.rawValue + 1)
  }

  /// Returns about one frame of the sections that the peer lacks, or nil if none is pending.
  private mutating func nextSections(_ node: inout LocalNode) -> [UInt8]? {
    let limit = FrameKind.payloadLimit
    var payload: [UInt8] = []
    payload.reserveCapacity(limit)
    while payload.count + 4_096 <= limit {
      if var writer = snapshot {
        let isDone = writer.write(to: &payload, size: limit - payload.count - 1_024)
        snapshot = isDone ? nil : writer
        if isDone { (pending[current.index].replica, current.state) = (writer.progress, nil) }
        continue
      }
      guard current.index < pending.count,
        writeNextSection(to: &payload, limit: limit, &node)
      else { break }
    }
    return payload.isEmpty ? nil : payload
  }

  /// Writes the next pending section; returns false if it must wait for the next message.
  private mutating func writeNextSection(
    to payload: inout [UInt8],
    limit: Int,
    _ node: inout LocalNode
  ) -> Bool {
    let position = current.index
    var item = pending[position]
    guard let slot = node.members.slot(of: item.key) else {
      advancePending()
      return true
    }
    if acceptsSnapshot(item, slot, node), node.injectedFaults.fires(at: .eagerSnapshot) {
      snapshot = SnapshotWriter(
        key: item.key,
        state: node.members.state(slot),
        replica: item.replica
      )
      return true
    }
    let sentBefore = item.sentCount
    var record = node.members[slot]
    if let kept = current.state, kept.isWorthFinishing(before: record.state) { record.state = kept }
    var outcome = record.write(
      &item,
      to: &payload,
      limit: limit,
      share: limit,
      entryLimit: .max,
      now: node.clock
    )
    let isStopped = outcome == .bufferFull || (outcome == .partial && item.sentCount == sentBefore)
    if isStopped, payload.count < 4_096 {
      // The next entry alone is larger than a frame, so its message spans several frames.
      outcome = record.write(
        &item,
        to: &payload,
        limit: .max,
        share: 0,
        entryLimit: .max,
        now: node.clock
      )
    }
    node.metrics.entriesOut += item.sentCount - sentBefore
    current.state = record.state
    if outcome == .needsStream {
      snapshot = SnapshotWriter(key: item.key, state: record.state, replica: item.replica)
    } else if outcome == .complete {
      advancePending()
    }
    if outcome != .complete { pending[position] = item }
    return !isStopped
  }

  /// Returns whether a snapshot could be sent to the replica in place of an incremental update.
  private func acceptsSnapshot(_ item: PendingSection, _ slot: Int, _ node: LocalNode) -> Bool {
    guard !item.needsIdentity, !item.needsStatus else { return false }
    let state = node.members.state(slot)
    return state.isWhole
      && state.progress.isAhead(of: item.replica)
      && state.deltaKind(for: item.replica) == .incremental
      && state.version >= state.compacted && state.compacted >= item.replica.compacted
  }

  /// Sends the statuses from the given members' tombstones.
  func sendTombstones(_ keys: [MemberKey], _ node: inout LocalNode) {
    var payload: [UInt8] = []
    for key in keys.prefix(500) { node.tombstones.write(key, to: &payload, now: node.clock) }
    node.streams.enqueue(.delta, payload, on: stream)
  }
}
