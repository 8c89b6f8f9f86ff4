// Anti-entropy by stream, for what packets can't carry, such as large values: both say how far they
// have got with each member, and then what the other lacks, in messages of any size.
extension AntiEntropy {
  static func beginExchange(_ index: Int, _ node: inout LocalNode) {
    node.streams[index].phase = .exchanging
    node.streams[index].incoming.assembler.messageLimit = node.streams[index].incoming.messageLimit
    node.streams[index].sync.digestFrom = .lowest
    node.streams[index].sync.progressAt = node.clock
    // Who joins alone learns of all others by the peer, who tells them of it.
    node.streams[index].sync.isPeerNew =
      node.streams[index].direction == .inbound || node.members.liveCount > 1
  }

  /// Puts the next message together; false if there is nothing to say.
  static func prepareMessage(_ index: Int, _ node: inout LocalNode) -> Bool {
    guard node.streams[index].phase == .exchanging, !node.streams[index].sync.hasSentDone else {
      return false
    }
    if let from = node.streams[index].sync.digestFrom {
      node.streams[index].sync.digestFrom = sayDigest(from: from, index, &node)
      return true
    }
    guard !isHeldBack(index, &node) else { return false }
    if let payload = nextSections(index, &node) {
      node.metrics.deltasOut += 1
      node.streams[index].say(.delta, payload)
      return true
    }
    guard node.streams[index].sync.hasSaidAll else { return false }
    node.streams[index].say(.done)
    node.streams[index].sync.hasSentDone = true
    return true
  }

  /// Says whether a stream is to wait before it puts more together, since so much waits to be sent
  /// already that peers who do not read could fill the memory.
  private static func isHeldBack(_ index: Int, _ node: inout LocalNode) -> Bool {
    let unsent = node.streams.reduce(0) { $0 + $1.outgoing.unsentSize }
    node.streams[index].outgoing.isHeldBack = unsent >= node.configuration.streamMemoryLimit
    return node.streams[index].outgoing.isHeldBack
  }

  /// Says how far this node has got with some thousand members; returns where to go on.
  private static func sayDigest(from lower: MemberKey, _ index: Int, _ node: inout LocalNode)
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
    node.streams[index].say(.digest, payload)
    return isLast ? nil : MemberKey(rawValue: upper.rawValue + 1)
  }

  /// The next sections that the peer lacks, about a frame of them; nil when there are none for now.
  private static func nextSections(_ index: Int, _ node: inout LocalNode) -> [UInt8]? {
    let limit = FrameKind.payloadLimit
    var payload: [UInt8] = []
    payload.reserveCapacity(limit)
    while payload.count + 4_096 <= limit {
      if var snapshot = node.streams[index].sync.snapshot {
        let isDone = snapshot.write(to: &payload, size: limit - payload.count - 1_024)
        node.streams[index].sync.snapshot = isDone ? nil : snapshot
        if isDone {
          node.streams[index].sync.owed[node.streams[index].sync.owedIndex].replica =
            snapshot.progress
        }
        continue
      }
      guard node.streams[index].sync.owedIndex < node.streams[index].sync.owed.count,
        writeOwed(index, to: &payload, limit: limit, &node)
      else { break }
    }
    return payload.isEmpty ? nil : payload
  }

  /// Writes the first of what is owed; false if it must wait for a message of its own.
  private static func writeOwed(
    _ index: Int,
    to payload: inout [UInt8],
    limit: Int,
    _ node: inout LocalNode
  ) -> Bool {
    let position = node.streams[index].sync.owedIndex
    var item = node.streams[index].sync.owed[position]
    guard let slot = node.members.slot(of: item.key),
      !(item.needsIdentity && node.members.writeIfPacked(slot, key: item.key, to: &payload))
    else {
      node.streams[index].sync.advanceOwed()
      return true
    }
    if mayBeSnapshot(item, slot, node), node.quirks.act(at: .eagerSnapshot) {
      node.streams[index].sync.snapshot = SnapshotWriter(
        key: item.key,
        state: node.members.state(slot),
        replica: item.replica
      )
      return true
    }
    var outcome = node.members[slot].write(
      &item,
      to: &payload,
      limit: limit,
      share: limit,
      entryLimit: .max,
      now: node.clock
    )
    let isStopped = outcome == .noRoom || (outcome == .partial && item.sentCount == 0)
    if isStopped, payload.count < 4_096 {
      // The next entry alone is larger than a frame: it goes in several.
      outcome = node.members[slot].write(
        &item,
        to: &payload,
        limit: .max,
        share: 0,
        entryLimit: .max,
        now: node.clock
      )
    }
    node.metrics.entriesOut += item.sentCount
    item.sentCount = 0
    if outcome == .needsStream {
      node.streams[index].sync.snapshot = SnapshotWriter(
        key: item.key,
        state: node.members.state(slot),
        replica: item.replica
      )
    } else if outcome == .complete {
      node.streams[index].sync.advanceOwed()
    }
    if outcome != .complete { node.streams[index].sync.owed[position] = item }
    return !isStopped
  }

  /// Says whether a replica that would take the missing entries would also take a snapshot.
  private static func mayBeSnapshot(_ item: Owed, _ slot: Int, _ node: LocalNode) -> Bool {
    guard !item.needsIdentity, !item.needsStatus else { return false }
    let state = node.members.state(slot)
    return state.isWhole
      && state.progress.isAhead(of: item.replica) && state.offer(to: item.replica) == .plain
      && state.version >= state.compacted && state.compacted >= item.replica.compacted
  }

  /// Sends the statuses in some members' tombstones.
  static func sayTombstones(_ keys: [MemberKey], _ index: Int, _ node: inout LocalNode) {
    var payload: [UInt8] = []
    for key in keys.prefix(500) { node.tombstones.write(key, to: &payload, now: node.clock) }
    node.streams[index].say(.delta, payload)
  }

  /// Adds a piece to the snapshot that is on its way; applies it when it is whole.
  static func stage(
    _ section: Section,
    _ bytes: Span<UInt8>,
    _ id: StreamID,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Bool {
    guard let index = node.streams.index(of: id), let state = section.state else { return false }
    guard state.isContinued || node.streams[index].sync.beginSnapshot(of: section.key) else {
      throw .malformed
    }
    guard section.key != node.key, let slot = node.members.slot(of: section.key) else {
      // What was staged would lack this piece if the member were known again by the next.
      node.streams[index].sync.staged = nil
      return true
    }
    var snapshot = StagedSnapshot(state)
    if state.isContinued {
      // Of one whose beginning was not taken the rest is of no use: the member was not known then.
      guard let staged = node.streams[index].sync.staged, staged.key == section.key,
        staged.snapshot.isContinued(by: state)
      else {
        node.streams[index].sync.staged = nil
        return false
      }
      snapshot = staged.snapshot
    }
    node.streams[index].sync.staged = nil
    if let runs = section.retained {
      guard snapshot.retain(runs, bytes),
        snapshot.retainedCount <= UInt64(node.configuration.entryLimits.entryCount)
      else { throw .malformed }
    }
    guard snapshot.add(state, bytes, limits: node.configuration.entryLimits) else {
      throw .malformed
    }
    let others = node.streams.reduce(0) { $0 + ($1.sync.staged?.snapshot.footprint ?? 0) }
    guard node.hasRoom(for: others + snapshot.footprint, slot) else { return false }
    guard state.isComplete else {
      node.streams[index].sync.staged = (section.key, snapshot)
      return true
    }
    guard let outcome = node.apply(snapshot, to: slot) else { return false }
    if outcome.isForeign, node.members.isLive(slot), !node.streams[index].sync.hasMetForeignState {
      // No exchange mends what two processes wrote under one identity; a later instance does.
      node.streams[index].sync.hasMetForeignState = true
      node.retire(slot)
    }
    return outcome.isNew
  }
}
