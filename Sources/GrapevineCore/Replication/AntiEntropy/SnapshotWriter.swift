/// Splits a snapshot into sections, for a replica that can't be updated incrementally.
///
/// The writer copies the state when it is created, so the pieces are consistent however long
/// sending takes. Entries that the replica already has are listed by version only; the others are
/// sent in full.
package struct SnapshotWriter: Sendable {
  private let key: MemberKey
  private let entries: EntryLog
  /// The replica's progress once it has applied the snapshot.
  package let progress: Progress
  private let base: Version
  /// The last version covered by the runs written so far.
  private var lastRetained: Version = 0
  private var lastSent: Version
  private var hasWrittenRuns: Bool
  private var hasBegun = false

  package init(key: MemberKey, state: VersionedState, replica: Progress) {
    self.key = key
    entries = state.log
    progress = state.progress
    base = min(replica.version, state.version)
    lastSent = base
    hasWrittenRuns = base == 0
  }

  /// Appends the next section, and returns whether it was the last.
  ///
  /// The section has about `size` bytes, and at least one run or entry.
  package mutating func write(to bytes: inout [UInt8], size: Int) -> Bool {
    let limit = bytes.count + size
    let sectionMark = Section.begin(key, in: &bytes)
    defer { Section.end(sectionMark, in: &bytes) }
    if !hasWrittenRuns {
      let field = Section.begin(tag: Section.Tag.retained, in: &bytes)
      hasWrittenRuns = writeRuns(to: &bytes, limit: limit)
      Section.end(field, in: &bytes)
    }
    let mark = Section.beginState(
      isSnapshot: true,
      isContinued: hasBegun,
      compacted: progress.compacted,
      base: lastSent,
      end: progress.version,
      horizon: progress.version,
      in: &bytes
    )
    hasBegun = true
    var lifetimes = LifetimeWriter()
    let isDone = hasWrittenRuns && writeEntries(to: &bytes, &lifetimes, limit: limit)
    if isDone { Section.markComplete(mark, in: &bytes) }
    Section.end(mark, in: &bytes)
    lifetimes.write(to: &bytes)
    return isDone
  }

  private mutating func writeRuns(to bytes: inout [UInt8], limit: Int) -> Bool {
    var written: Version = 0
    var run: ClosedRange<Version>?
    var isFull = false
    let start = bytes.count
    func flush() {
      guard let run else { return }
      bytes.appendVarint(run.lowerBound - written)
      bytes.appendVarint(run.upperBound - run.lowerBound + 1)
      written = run.upperBound
    }
    entries.forEach(after: lastRetained) { entry in
      guard entry.version <= base else { return false }
      if let open = run, open.upperBound + 1 == entry.version {
        run = open.lowerBound...entry.version
        return true
      }
      flush()
      run = nil
      guard bytes.count == start || bytes.count + 20 <= limit else {
        isFull = true
        return false
      }
      run = entry.version...entry.version
      return true
    }
    flush()
    lastRetained = max(lastRetained, written)
    return !isFull
  }

  private mutating func writeEntries(
    to bytes: inout [UInt8],
    _ lifetimes: inout LifetimeWriter,
    limit: Int
  ) -> Bool {
    let start = bytes.count
    var previous = lastSent
    var isDone = true
    entries.forEach(after: lastSent) { entry in
      let size = entry.size(after: previous) + lifetimes.size(adding: entry.header)
      guard bytes.count == start || bytes.count + size <= limit else {
        isDone = false
        return false
      }
      entry.write(after: previous, to: &bytes)
      lifetimes.add(entry.header)
      previous = entry.version
      return true
    }
    lastSent = previous
    return isDone
  }
}
