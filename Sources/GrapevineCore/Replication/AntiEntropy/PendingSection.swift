/// The part of one member's identity, status and entries that still has to be sent to a peer.
package struct PendingSection: Sendable, Hashable {
  package var key: MemberKey
  package var replica: Progress
  package var needsIdentity: Bool
  package var needsStatus: Bool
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
  }

  var isAboutMembership: Bool { needsIdentity || needsStatus }

  /// Returns the full section for a member that the peer doesn't know.
  package static func newMember(_ key: MemberKey) -> PendingSection {
    PendingSection(key: key, replica: .none, needsIdentity: true, needsStatus: true)
  }
}

/// How much of a pending section fit in the buffer.
package enum SectionOutcome: Sendable, Hashable {
  /// The whole section was written.
  case complete
  /// Part of the section was written; the `PendingSection` records where to resume.
  case partial
  /// Nothing was written, because the buffer is full.
  case bufferFull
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
    _ pending: inout PendingSection,
    to bytes: inout [UInt8],
    limit: Int,
    share: Int,
    entryLimit: Int,
    now: Instant
  ) -> SectionOutcome {
    let start = bytes.count
    let mark = Section.begin(key, in: &bytes)
    if pending.needsIdentity { Section.write(identity: id, to: &bytes) }
    if pending.needsStatus { Section.write(claim(now: now), to: &bytes) }
    let kind = state.deltaKind(for: pending.replica)
    let hasNewState = kind == .incremental && state.progress.isAhead(of: pending.replica)
    var outcome = kind == .snapshot ? SectionOutcome.needsStream : .complete
    let hasUpdate = hasNewState && state.updatedAt > pending.replica.version
    let limit = limit - (hasUpdate ? Section.updateMarkSize : 0)
    guard bytes.count + (hasNewState ? Section.stateOverhead : 0) <= limit else {
      bytes.removeLast(bytes.count - start)
      return .bufferFull
    }
    if hasNewState {
      outcome = writeEntries(
        &pending,
        to: &bytes,
        limit: limit,
        shareEnd: bytes.count + share,
        entryLimit: entryLimit
      )
    }
    if hasUpdate { Section.writeUpdateMark(to: &bytes) }
    let isEmpty = !pending.needsIdentity && !pending.needsStatus && !hasNewState
    if isEmpty || (outcome == .bufferFull && !pending.needsIdentity && !pending.needsStatus) {
      bytes.removeLast(bytes.count - start)
      return outcome
    }
    Section.end(mark, in: &bytes)
    pending.needsIdentity = false
    pending.needsStatus = false
    return outcome == .bufferFull ? .partial : outcome
  }

  private func writeEntries(
    _ pending: inout PendingSection,
    to bytes: inout [UInt8],
    limit: Int,
    shareEnd: Int,
    entryLimit: Int
  ) -> SectionOutcome {
    var last = pending.replica.version
    var outcome = SectionOutcome.complete
    let mark = Section.beginState(
      isSnapshot: false,
      compacted: state.compacted,
      base: last,
      end: state.version,
      horizon: max(state.horizon, state.version),
      in: &bytes
    )
    let entriesStart = bytes.count
    var lifetimes = LifetimeWriter()
    state.forEach(after: last) { entry in
      let size = entry.size(after: last)
      guard size <= entryLimit else {
        outcome = bytes.count == entriesStart ? .needsStream : .partial
        return false
      }
      let isFirst = bytes.count == entriesStart
      let end = bytes.count + size + lifetimes.size(adding: entry.header)
      guard end <= (isFirst ? limit : min(limit, shareEnd)) else {
        outcome = isFirst ? .bufferFull : .partial
        return false
      }
      entry.write(after: last, to: &bytes)
      lifetimes.add(entry.header)
      last = entry.version
      pending.sentCount += 1
      return true
    }
    if pending.replica.version == 0, last > 0 { pending.replica.compacted = state.compacted }
    pending.replica.version = last
    if outcome == .complete {
      Section.markComplete(mark, in: &bytes)
      pending.replica = state.progress
    }
    Section.end(mark, in: &bytes)
    lifetimes.write(to: &bytes)
    return outcome
  }
}
