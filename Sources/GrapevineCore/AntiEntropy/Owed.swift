/// The part of one member's identity, status and entries that still has to be sent to a peer.
package struct Owed: Sendable, Hashable {
  package var key: MemberKey
  package var replica: Progress
  package var needsIdentity: Bool
  package var needsStatus: Bool
  /// Whether the peer already knew the member when this value was created.
  let isOfKnown: Bool
  /// The number of entries written so far.
  package var sentCount = 0

  package init(
    key: MemberKey,
    replica: Progress,
    needsIdentity: Bool = false,
    needsStatus: Bool = false
  ) {
    self.key = key
    self.replica = replica
    self.needsIdentity = needsIdentity
    self.needsStatus = needsStatus
    isOfKnown = !needsIdentity
  }

  /// Returns the full section for a member that the peer doesn't know.
  package static func whole(_ key: MemberKey) -> Owed {
    Owed(key: key, replica: .none, needsIdentity: true, needsStatus: true)
  }
}

/// How much of a pending section fit in the buffer.
package enum SectionOutcome: Sendable, Hashable {
  /// The whole section was written.
  case complete
  /// Part of the section was written; the `PendingSection` records where to resume.
  case partial
  /// Nothing was written, because the buffer is full.
  case noRoom
  /// The next item needs a stream: it is a snapshot, or an entry too large for a packet.
  case needsStream
}

extension MemberRecord {
  /// Appends as much of `pending` as fits, and advances `pending` past the written part.
  ///
  /// `bytes` grows to at most `limit`. The entries use at most `share` bytes, except that the first
  /// entry is always written if it fits within `limit`. An entry larger than `entryLimit` is never
  /// written.
  package func write(
    _ owed: inout Owed,
    to bytes: inout [UInt8],
    limit: Int,
    share: Int,
    entryLimit: Int,
    now: Instant
  ) -> SectionOutcome {
    let start = bytes.count
    let head = Section.begin(key, in: &bytes)
    if owed.needsIdentity { Section.write(identity: id, to: &bytes) }
    if owed.needsStatus { Section.write(claim(now: now), to: &bytes) }
    let offer = state.offer(to: owed.replica)
    let isPlain = offer == .plain && state.progress.isAhead(of: owed.replica)
    var outcome = offer == .snapshot ? SectionOutcome.needsStream : .complete
    guard bytes.count + (isPlain ? Section.stateOverhead : 0) <= limit else {
      bytes.removeLast(bytes.count - start)
      return .noRoom
    }
    if isPlain {
      outcome = writePlain(
        &owed,
        to: &bytes,
        limit: limit,
        shareEnd: bytes.count + share,
        entryLimit: entryLimit
      )
    }
    let isEmpty = !owed.needsIdentity && !owed.needsStatus && !isPlain
    if isEmpty || (outcome == .noRoom && !owed.needsIdentity && !owed.needsStatus) {
      bytes.removeLast(bytes.count - start)
      return outcome
    }
    Section.end(head, in: &bytes)
    owed.needsIdentity = false
    owed.needsStatus = false
    return outcome == .noRoom ? .partial : outcome
  }

  private func writePlain(
    _ owed: inout Owed,
    to bytes: inout [UInt8],
    limit: Int,
    shareEnd: Int,
    entryLimit: Int
  ) -> SectionOutcome {
    var last = owed.replica.version
    var outcome = SectionOutcome.complete
    let mark = Section.beginState(
      isSnapshot: false,
      compacted: state.compacted,
      base: last,
      end: state.version,
      horizon: max(state.horizon, state.version),
      in: &bytes
    )
    let first = bytes.count
    state.forEach(after: last) { entry in
      let size = entry.size(after: last)
      guard size <= entryLimit else {
        outcome = bytes.count == first ? .needsStream : .partial
        return false
      }
      let isFirst = bytes.count == first
      guard bytes.count + size <= (isFirst ? limit : min(limit, shareEnd)) else {
        outcome = isFirst ? .noRoom : .partial
        return false
      }
      entry.write(after: last, to: &bytes)
      last = entry.version
      owed.sentCount += 1
      return true
    }
    if owed.replica.version == 0, last > 0 { owed.replica.compacted = state.compacted }
    owed.replica.version = last
    if outcome == .complete {
      Section.markComplete(mark, in: &bytes)
      owed.replica = state.progress
    }
    Section.end(mark, in: &bytes)
    return outcome
  }
}
