package import GrapevineHashing

/// The versioned key-value state of one member: either the owner's copy or a replica.
///
/// Storage is copy-on-write, page by page. All members that have no entries yet share the same
/// empty storage, so each of their states takes only two words.
package struct VersionedState: Sendable {
  /// The highest version applied.
  package private(set) var version: Version = 0
  /// A single-element array, which serves as a copy-on-write box.
  private var contents: ContiguousArray<StateContent>

  package init(hash: SipHash) {
    contents = [StateContent(hash: hash)]
  }

  var content: StateContent {
    @inline(__always) _read { yield contents[0] }
    @inline(__always) _modify { yield &contents[0] }
  }

  /// The version up to which the owner has dropped its tombstones.
  package var compacted: Version { content.compacted }
  /// The highest version that the owner had when it sent any of the entries stored here.
  ///
  /// Keys that were rewritten between ``version`` and the horizon may be missing: the sender
  /// omitted their old entries, and the new ones have not arrived yet.
  package var horizon: Version { content.horizon }
  package var tombstoneCount: Int { content.tombstoneCount }
  /// The member's zone, as ``readZone()`` has found it.
  package var zone: String? { content.zone }
  var log: EntryLog { content.log }

  /// The memory in use, in bytes.
  @inline(__always)
  package var footprint: Int { content.footprint }
  package var entryCount: Int { content.log.entryCount }
  /// The number of entries that are not deleted, including reserved ones.
  package var liveCount: Int { entryCount - tombstoneCount }

  /// Whether this copy equals the owner's state at ``version``, with no key missing.
  package var isWhole: Bool {
    version >= horizon || Mutation.sendPartialSnapshots.isEnabled
  }

  /// The highest version that the owner is known to have written, even if this copy lacks it.
  var highestKnownVersion: Version { max(version, horizon, compacted) }
}

// MARK: Reading

extension VersionedState {
  /// Returns the entry for `key`, which may be a tombstone.
  package func find(_ key: Span<UInt8>, _ range: Range<Int>) -> StoredEntry? {
    content.find(key, range)
  }

  /// Returns the entry for `key`, which may be a tombstone.
  package func find(_ key: String) -> StoredEntry? {
    let bytes = key.utf8
    return find(bytes.span, 0..<bytes.count)
  }

  /// Returns the first entry with a version above `version`.
  ///
  /// - Complexity: O(log(entries)), plus the vacant positions skipped.
  package func next(after version: Version) -> StoredEntry? {
    content.log.first(after: version).map { content.log[$0] }
  }

  /// Calls `body` with the entries above `version` in ascending order, until it returns false.
  package func forEach(after version: Version = 0, _ body: (StoredEntry) -> Bool) {
    content.log.forEach(after: version, body)
  }

  /// Returns the entry written at `version`, unless it has been overwritten or removed.
  package func entry(at version: Version) -> StoredEntry? {
    guard version > 0, let entry = next(after: version - 1), entry.version == version else {
      return nil
    }
    return entry
  }
}

// MARK: Changes by the owner

extension VersionedState {
  /// Sets `key` at the next version; returns false and does nothing for a mere renewal.
  ///
  /// A renewal has the same value, and from half to all of the time to live that replicas know.
  package mutating func set(key: String, value: [UInt8], timeToLive: Duration? = nil) -> Bool {
    let rounded = timeToLive.map { (TimeAmount($0) + .nanoseconds(999_999)).wholeMilliseconds }
    let lifetime = UInt32(clamping: rounded ?? 0)
    let entry = StoredEntry(
      key: key,
      value: value,
      version: version + 1,
      isDeleted: false,
      lifetime: lifetime
    )
    if let old = find(entry.bytes.span, entry.header.key), old.hasSameValue(as: entry),
      lifetime <= old.header.lifetime, old.header.lifetime - lifetime <= lifetime
    {
      return false
    }
    put(entry)
    return true
  }

  /// Writes a tombstone at the next version; returns false and does nothing if there is no such
  /// key.
  package mutating func delete(key: String) -> Bool {
    guard find(key)?.isDeleted == false else { return false }
    put(StoredEntry(key: key, value: [], version: version + 1, isDeleted: true))
    return true
  }

  /// Drops all tombstones with versions up to `bound`.
  package mutating func compact(upTo bound: Version) {
    adopt(compacted: bound)
  }
}

// MARK: Changes at a replica

extension VersionedState {
  /// Stores `entry` in place of the key's previous entry, and sets ``version`` to the entry's
  /// version.
  ///
  /// The entry's version must be above the current version.
  package mutating func put(_ entry: StoredEntry) {
    raiseVersion(to: entry.version)
    content.put(entry)
  }

  /// Stores the entry that `header` locates in `bytes`, like ``put(_:)``.
  mutating func put(_ header: EntryHeader, _ bytes: Span<UInt8>) {
    raiseVersion(to: header.version)
    content.put(header, bytes)
  }

  /// Deletes a key at `newVersion` without storing a tombstone.
  ///
  /// Use this for a deletion that the owner has already compacted.
  ///
  /// - Returns: The removed entry.
  package mutating func remove(
    _ key: Span<UInt8>,
    _ range: Range<Int>,
    at newVersion: Version
  ) -> StoredEntry? {
    raiseVersion(to: newVersion)
    return content.remove(key, range)
  }

  /// Reads the zone from the first entry, once the state is no longer empty.
  ///
  /// So a replica has the zone before any key, and no later entry can change it.
  mutating func readZone() {
    guard let entry = entry(at: 1), entry.isReserved, entry.key == ReservedKeys.zone,
      ZoneName.isValid(entry.bytes[entry.header.value])
    else { return }
    content.zone = entry.entry.text
  }

  /// Records the horizon of a section whose entries were just applied.
  package mutating func recordHorizon(_ other: Version) {
    // Ignore a horizon that the version has already reached.
    guard other > version, other > horizon else { return }
    content.horizon = other
  }

  /// Advances the version to the end of a complete section.
  package mutating func advance(to end: Version) {
    guard !Mutation.forgetSectionEnd.isEnabled else { return }
    version = max(version, end)
  }

  /// Adopts the owner's compaction bound and drops the tombstones up to that version.
  package mutating func adopt(compacted bound: Version) {
    guard bound > compacted else { return }
    content.adopt(compacted: bound)
  }

  /// Sets the compaction bound of an empty replica.
  ///
  /// Only an empty replica may adopt a bound above its own version.
  package mutating func begin(compacted bound: Version) {
    precondition(version == 0, "a replica at version \(version) begins anew")
    guard bound > compacted else { return }
    content.compacted = bound
  }

  /// Removes the `dropped` entries, then appends `added`.
  ///
  /// The added entries must have higher versions than the kept entries.
  package mutating func replace(
    dropping dropped: [EntryLog.Position],
    adding added: EntryLog,
    version newVersion: Version,
    compacted newCompacted: Version
  ) {
    precondition(
      (newVersion >= version && newCompacted >= compacted)
        || Mutation.skipSnapshotCheck.isEnabled,
      "a snapshot goes back"
    )
    content.replace(dropping: dropped, adding: added)
    version = newVersion
    content.compacted = newCompacted
    content.horizon = newVersion
  }

  private mutating func raiseVersion(to newVersion: Version) {
    precondition(newVersion > version, "\(newVersion) follows version \(version)")
    version = newVersion
  }
}

extension VersionedState: SelfVerifying {
  /// Throws if the counts, entry order or key table are inconsistent; O(entries).
  package func verifyInvariants() throws(BrokenInvariant) {
    try content.verifyInvariants()
    let last = content.log.last?.version ?? 0
    try require(last <= version, "entry \(last) lies above version \(version)")
  }
}
