// Applies other members' key-value updates to their replicas, within the memory limit.
extension LocalNode {
  /// Applies a section's entries to a member's state; returns nil if they exceed the memory limit.
  mutating func apply(
    _ state: Section.State,
    _ bytes: Span<UInt8>,
    to slot: Int
  ) -> (isNew: Bool, isBehind: Bool)? {
    guard !state.isPointer else { return (false, members.state(slot).version < state.end) }
    guard checkCapacity(for: state.entries.count, slot) else { return nil }
    var log = ChangeLog(isRecording: outbox.reportsEntries)
    let limits = configuration.entryLimits
    let before = members.state(slot).progress
    let acceptance = members.update(slot) {
      $0.state.apply(state, bytes, limits: limits, log: &log)
    }
    emitChanges(log, slot)
    switch acceptance {
    case .accepted: break
    case .gap: metrics.drops[.gap] += 1
    case .refused, .foreign: metrics.drops[.refused] += 1
    case .overLimit: recordRefusal(slot, limit: "entryLimit, keySizeLimit or valueSizeLimit")
    }
    let progress = members.state(slot).progress
    return (progress != before, progress.version < state.end && acceptance != .overLimit)
  }

  /// Applies a complete snapshot from a stream; returns nil if it exceeds the memory limit.
  mutating func apply(_ snapshot: StagedSnapshot, to slot: Int) -> (isNew: Bool, isForeign: Bool)? {
    guard checkCapacity(for: snapshot.footprint, slot) else { return nil }
    var log = ChangeLog(isRecording: outbox.reportsEntries)
    let before = members.state(slot).progress
    let acceptance = members.update(slot) { $0.state.apply(snapshot, log: &log) }
    guard acceptance == .accepted else {
      metrics.drops[.refused] += 1
      return (false, acceptance == .foreign)
    }
    metrics.snapshotsIn += 1
    emitChanges(log, slot)
    return (members.state(slot).progress != before, false)
  }

  private mutating func emitChanges(_ log: ChangeLog, _ slot: Int) {
    metrics.entriesIn += log.appliedCount
    if log.isLeaving, members.isLive(slot) {
      emit(.member(.leaving(members.id(inSlot: slot))))
    }
    if outbox.reportsDetails { emitAnnouncements(log.announcementKeys) }
    if log.hasRoster { members.newRosters.insert(members.key(inSlot: slot)) }
    if log.hasRoleChanged { emit(.peerChanged(members.id(inSlot: slot))) }
    guard !log.changes.isEmpty else { return }
    let id = members.id(inSlot: slot)
    for change in log.changes {
      switch change {
      case .set(let entry): emit(.member(.keySet(id, entry)))
      case .deleted(let key, let version):
        emit(.member(.keyDeleted(id, key: key, version: version)))
      }
    }
  }

  /// Returns whether `size` more bytes fit within `remoteStateLimit`, and records a refusal if not.
  mutating func checkCapacity(for size: Int, _ slot: Int) -> Bool {
    guard remoteStateSize + size > configuration.remoteStateLimit else { return true }
    recordRefusal(slot, limit: "remoteStateLimit")
    return false
  }

  private mutating func recordRefusal(_ slot: Int, limit: String) {
    metrics.stateRefused += 1
    metrics.drops[.limit] += 1
    guard !members[slot].hasReportedRefusal else { return }
    members.update(slot) { $0.hasReportedRefusal = true }
    emit(.stateRefused(members.id(inSlot: slot), limit: limit))
  }
}
