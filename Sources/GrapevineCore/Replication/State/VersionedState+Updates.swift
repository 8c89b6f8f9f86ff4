// Hides the parts of an update from a replica's readers until all of it has arrived.
//
// An owner sends its state only between updates, so a whole replica never has a part of one.
extension VersionedState {
  /// The state that readers see.
  @inline(__always)
  package var visible: VersionedState { content.held.isEmpty ? self : content.held[0] }

  /// The version at which the last update of several keys ended, or a later one; zero if none has.
  var updatedAt: Version { content.updatedAt }

  /// Records that an update of several keys ends at the current version.
  mutating func markUpdate() { content.updatedAt = version }

  /// Keeps the current state for readers, unless the section will leave this replica whole.
  @inline(never)
  mutating func prepareUpdate(in section: Section.State, _ bytes: Span<UInt8>, limits: EntryLimits)
  {
    guard section.end > version else { return }
    content.updatedAt = max(updatedAt, section.horizon)
    guard content.held.isEmpty, !Mutation.showPartialUpdate.isEnabled else { return }
    let endsWhole = section.isComplete && max(horizon, section.horizon) <= section.end
    guard !endsWhole || !isWithin(limits, with: section, bytes) else { return }
    let current = self
    content.held = [current]
  }

  /// Pauses the log's record of keys while readers see an earlier state.
  @inline(__always)
  func beginChange(_ log: inout ChangeLog) -> Bool {
    let wasRecording = log.isRecording
    if !content.held.isEmpty { log.isRecording = false }
    return wasRecording
  }

  @inline(__always)
  mutating func endChange(_ log: inout ChangeLog, wasRecording: Bool) {
    log.isRecording = wasRecording
    if !content.held.isEmpty, isWhole { reveal(&log) }
  }

  private func isWithin(_ limits: EntryLimits, with section: Section.State, _ bytes: Span<UInt8>)
    -> Bool
  {
    var (reader, count) = (EntryReader(section), entryCount)
    while let header = reader.next(bytes) {
      guard header.key.count <= limits.keySize, header.value.count <= limits.valueSize else {
        return false
      }
      count += 1
    }
    return count <= limits.entryCount
  }

  /// Shows the current state to readers, and records what that changes for them.
  @inline(never)
  private mutating func reveal(_ log: inout ChangeLog) {
    guard let previous = content.held.popLast(), log.isRecording else { return }
    if compacted > previous.version {
      previous.forEach { entry in
        if !entry.isReserved, find(entry.bytes.span, entry.header.key) == nil {
          log.recordDeleted(entry, at: version)
        }
        return true
      }
    }
    forEach(after: previous.version) { entry in
      guard !entry.isReserved else { return true }
      let before = previous.find(entry.bytes.span, entry.header.key)
      if entry.isDeleted {
        log.recordDeleted(before, at: entry.version)
      } else if before?.hasSameValue(as: entry) != true {
        log.recordSet(entry)
      }
      return true
    }
  }
}
