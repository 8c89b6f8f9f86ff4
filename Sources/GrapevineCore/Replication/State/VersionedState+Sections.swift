/// A change to a replica that becomes visible to users when a section or snapshot is applied.
package enum VisibleChange: Hashable, Sendable {
  case set(Entry)
  case deleted(key: String, version: Version)
}

/// Collects the changes that applying a section or snapshot makes, so that events can be emitted.
package struct ChangeLog: Sendable {
  /// Whether to record the user's entries; reserved entries always count.
  package var isRecording: Bool
  package var changes: [VisibleChange] = []
  /// The number of entries that were stored or removed.
  package var appliedCount = 0
  /// Whether the member announced that it is about to leave.
  package var isLeaving = false
  /// Whether the member changed a reserved key other than `leaving`, such as its shard weight or a
  /// lock ring entry.
  package var hasRoleChanged = false
  /// The keys of the member's new announcements.
  var announcementKeys: [String] = []
  /// Whether the member published a roster.
  var hasRoster: Bool = false

  package init(isRecording: Bool) {
    self.isRecording = isRecording
  }

  package mutating func recordSet(_ entry: StoredEntry) {
    guard !entry.isReserved else {
      switch entry.key {
      case ReservedKeys.leaving: isLeaving = true
      case ReservedKeys.roster: hasRoster = true
      default: hasRoleChanged = true
      }
      if entry.key.hasPrefix(ReservedKeys.lockScope) { announcementKeys.append(entry.key) }
      return
    }
    guard isRecording else { return }
    changes.append(.set(entry.entry))
  }

  package mutating func recordDeleted(_ entry: StoredEntry?, at version: Version) {
    guard let entry, !entry.isDeleted else { return }
    guard !entry.isReserved else {
      hasRoleChanged = true
      return
    }
    if isRecording { changes.append(.deleted(key: entry.key, version: version)) }
  }
}

/// The limits on the number and size of a member's entries.
package struct EntryLimits: Hashable, Sendable {
  package var entryCount: Int
  package var keySize: Int
  package var valueSize: Int

  package init(entryCount: Int, keySize: Int, valueSize: Int) {
    self.entryCount = entryCount
    self.keySize = keySize
    self.valueSize = valueSize
  }
}

extension VersionedState {
  package var progress: Progress { Progress(version: version, compacted: compacted) }

  /// Applies an incremental section whose format has already been validated.
  ///
  /// If an entry exceeds a limit, only the preceding entries are applied, and the replica's version
  /// stays below that entry's version.
  package mutating func apply(
    _ section: Section.State,
    _ bytes: Span<UInt8>,
    limits: EntryLimits,
    log: inout ChangeLog
  ) -> Acceptance {
    let acceptance = Acceptance.incremental(
      base: section.base,
      compacted: section.compacted,
      own: progress
    )
    guard acceptance == .accepted else { return acceptance }
    if section.hasUpdate { prepareUpdate(in: section, bytes, limits: limits) }
    let wasRecording = beginChange(&log)
    defer { endChange(&log, wasRecording: wasRecording) }
    if version == 0 { begin(compacted: section.compacted) }
    if version >= section.compacted { adopt(compacted: section.compacted) }
    let oldVersion = version
    defer { if version > oldVersion { recordHorizon(section.horizon) } }
    var reader = EntryReader(section)
    while let header = reader.next(bytes) {
      guard header.version > version else { continue }
      guard header.key.count <= limits.keySize, header.value.count <= limits.valueSize,
        entryCount < limits.entryCount || find(bytes, header.key) != nil
      else { return .overLimit }
      log.appliedCount += 1
      apply(header, bytes, &log)
    }
    if section.isComplete { advance(to: section.end) }
    return .accepted
  }

  private mutating func apply(
    _ header: EntryHeader,
    _ bytes: Span<UInt8>,
    _ log: inout ChangeLog
  ) {
    if header.isDeleted, Mutation.keepDeletedKey.isEnabled { return advance(to: header.version) }
    if header.isDeleted, header.version <= compacted {
      let removed = remove(bytes, header.key, at: header.version)
      log.recordDeleted(removed, at: header.version)
      return
    }
    // The first byte rules out nearly all keys that aren't reserved.
    let isLogged =
      log.isRecording
      || !header.key.isEmpty && bytes[header.key.lowerBound] == ReservedKeys.firstByte
    if header.isDeleted, isLogged {
      log.recordDeleted(find(bytes, header.key), at: header.version)
    }
    put(header, bytes)
    if !header.isDeleted, isLogged, let entry = self.log.last { log.recordSet(entry) }
  }

  /// Applies a snapshot atomically, or leaves the state unchanged.
  package mutating func apply(_ snapshot: StagedSnapshot, log: inout ChangeLog) -> Acceptance {
    let acceptance = Acceptance.snapshot(snapshot.progress, own: progress)
    guard acceptance == .accepted else { return acceptance }
    guard version >= snapshot.base else { return .gap }
    let dropped = snapshot.droppedEntries(of: self.log)
    guard UInt64(entryCount - dropped.count) == snapshot.retainedCount else {
      // This replica may lack a key that the owner rewrote after the snapshot's version. Treat the
      // snapshot as foreign only if the horizon rules that out.
      return horizon > snapshot.progress.version ? .refused : .foreign
    }
    let wasRecording = beginChange(&log)
    defer { endChange(&log, wasRecording: wasRecording) }
    let previous = self
    replace(
      dropping: dropped,
      adding: snapshot.entries,
      version: snapshot.progress.version,
      compacted: snapshot.progress.compacted
    )
    // A snapshot doesn't say whether it has an update.
    markUpdate()
    log.appliedCount += snapshot.entries.entryCount
    recordDifferences(from: previous, dropped, snapshot, &log)
    return .accepted
  }

  private func recordDifferences(
    from previous: VersionedState,
    _ dropped: [EntryLog.Position],
    _ snapshot: StagedSnapshot,
    _ log: inout ChangeLog
  ) {
    for entry in dropped.lazy.map({ previous.log[$0] }) where log.isRecording || entry.isReserved {
      let current = find(entry.bytes.span, entry.header.key)
      if current == nil || current?.isDeleted == true { log.recordDeleted(entry, at: version) }
    }
    snapshot.entries.forEach { entry in
      guard log.isRecording || entry.isReserved else { return true }
      let before = previous.find(entry.bytes.span, entry.header.key)
      if !entry.isDeleted {
        if before?.hasSameValue(as: entry) != true { log.recordSet(entry) }
      } else if let before, snapshot.retains(before.version) {
        log.recordDeleted(before, at: version)
      }
      return true
    }
  }
}

/// An incoming snapshot, buffered separately from the replica until it is complete.
package struct StagedSnapshot: Sendable {
  package let progress: Progress
  /// The highest version that the snapshot expects the receiver to have already.
  ///
  /// Of the existing entries up to this version, the receiver keeps those that `retained` lists.
  package let base: Version
  package private(set) var retained: [ClosedRange<Version>] = []
  package private(set) var retainedCount: UInt64 = 0
  package private(set) var entries = EntryLog()
  private var lastVersion: Version

  package init(_ state: Section.State) {
    progress = Progress(version: state.end, compacted: state.compacted)
    base = state.base
    lastVersion = base
  }

  /// The memory in use, in bytes.
  package var footprint: Int {
    entries.footprint + retained.capacity * MemoryLayout<ClosedRange<Version>>.stride
  }

  /// Returns whether `state` is the next piece of this snapshot.
  package func isContinued(by state: Section.State) -> Bool {
    progress == Progress(version: state.end, compacted: state.compacted)
      && state.base == lastVersion
  }

  /// Adds ranges of versions to keep; returns false if they are out of order or exceed `base`.
  package mutating func retain(_ runs: Range<Int>, _ bytes: Span<UInt8>) -> Bool {
    var reader = WireReader(runs)
    var last: Version = 0
    while !reader.isAtEnd {
      guard let run = try? Section.readRun(bytes, &reader, after: last),
        run.lowerBound > (retained.last?.upperBound ?? 0), run.upperBound <= base
      else { return false }
      last = run.upperBound
      retained.append(run)
      retainedCount += run.upperBound - run.lowerBound + 1
    }
    return true
  }

  /// Adds a piece's entries; returns false if an entry exceeds a limit or is out of order.
  package mutating func add(
    _ state: Section.State,
    _ bytes: Span<UInt8>,
    limits: EntryLimits
  ) -> Bool {
    var reader = EntryReader(state)
    while let header = reader.next(bytes) {
      guard header.key.count <= limits.keySize, header.value.count <= limits.valueSize,
        entries.entryCount < limits.entryCount,
        retainedCount < UInt64(limits.entryCount - entries.entryCount),
        header.version > lastVersion,
        !header.isDeleted || header.version > progress.compacted
      else { return false }
      lastVersion = header.version
      _ = entries.append(header, bytes)
    }
    return true
  }

  func retains(_ version: Version) -> Bool {
    retained[retained.partitionPoint { $0.upperBound >= version }...].first?.contains(version)
      == true
  }

  /// Returns the receiver's entries that it doesn't keep, in ascending order.
  ///
  /// - Complexity: O(runs × log(entries) + tombstones + the result), however many entries stay.
  func droppedEntries(of log: EntryLog) -> [EntryLog.Position] {
    var dropped: [EntryLog.Position] = []
    var tombstone = log.firstTombstone(from: log.first())
    for index in 0...retained.count {
      let start = index > 0 ? retained[index - 1].upperBound : 0
      while let current = tombstone, log[current].version <= min(start, progress.compacted) {
        if retains(log[current].version) { dropped.append(current) }
        tombstone = log.firstTombstone(from: log.next(after: current))
      }
      let last = index < retained.count ? retained[index].lowerBound - 1 : .max
      var position = log.first(after: start)
      while let current = position, log[current].version <= last {
        dropped.append(current)
        position = log.next(after: current)
      }
    }
    return dropped
  }
}
