import GrapevineCore

/// Records every write of every instance, as the ground truth that replicas are compared with.
struct History {
  private(set) var instances: [InstanceHistory] = []
  /// All identities that instances have used, in order of first use.
  private(set) var identities: [Identity] = []
  private var identityIndices: [MemberID: Int] = [:]
  private var keyIndices: [MemberKey: Int] = [:]
  private var nameIndices: [NameKey: Int] = [:]
  /// For each name, the highest generation ever used.
  private var generations: [UInt64] = []

  struct Identity {
    let id: MemberID
    let key: MemberKey
    let instance: Int
    /// The index of the member's name, shared by all identities with that name.
    let nameIndex: Int
    /// Whether two processes have used this identity, so a replica may hold keys from either one.
    var isAmbiguous = false
  }

  /// Adds an instance for a process that starts as `id`, and returns its index.
  mutating func add(_ id: MemberID) -> Int {
    instances.append(InstanceHistory())
    let instance = instances.count - 1
    if let known = identityIndices[id] {
      identities[known].isAmbiguous = true
    } else {
      addIdentity(id, of: instance)
    }
    return instance
  }

  /// Records that an instance has changed its identity.
  mutating func rename(_ instance: Int, to id: MemberID) {
    if let known = identityIndices[id] {
      if identities[known].instance != instance { identities[known].isAmbiguous = true }
    } else {
      addIdentity(id, of: instance)
    }
  }

  func identityIndex(of id: MemberID) -> Int? { identityIndices[id] }

  /// Returns an identity's index, or nil if the identity is unknown or ambiguous.
  ///
  /// The keys of an ambiguous identity can't be checked.
  func unambiguousIndex(_ id: MemberID) -> Int? {
    guard let index = identityIndices[id], !identities[index].isAmbiguous else { return nil }
    return index
  }

  /// Returns the ID for a member key, or nil if no such member ever existed.
  func id(of key: MemberKey) -> MemberID? { keyIndices[key].map { identities[$0].id } }

  /// Returns whether an instance with the same name and a higher generation has started.
  func hasNewerGeneration(_ key: MemberKey) -> Bool {
    guard let index = keyIndices[key] else { return false }
    return generations[identities[index].nameIndex] > identities[index].id.generation
  }

  /// Returns the index of the entry's key if the owner wrote exactly this entry, otherwise nil.
  func keyIndex(matching entry: Entry, of identity: Int) -> Int? {
    instances[identities[identity].instance].keyIndex(matching: entry)
  }

  /// The name of a key that a member wrote.
  func keyName(_ key: Int, of identity: Int) -> String {
    instances[identities[identity].instance].keyRecords[key].name
  }

  /// Returns whether the owner wrote the entry's value to the given key at the entry's version.
  func didWrite(_ entry: Entry, _ key: Int, _ identity: Int) -> Bool {
    instances[identities[identity].instance].didWrite(entry, key)
  }

  subscript(instance: Int) -> InstanceHistory {
    get { instances[instance] }
    _modify { yield &instances[instance] }
  }

  func instance(of identity: Int) -> InstanceHistory { instances[identities[identity].instance] }

  private mutating func addIdentity(_ id: MemberID, of instance: Int) {
    let name = NameKey(name: id.name)
    let nameIndex = nameIndices[name] ?? nameIndices.count
    nameIndices[name] = nameIndex
    if nameIndex == generations.count { generations.append(0) }
    generations[nameIndex] = max(generations[nameIndex], id.generation)
    identityIndices[id] = identities.count
    keyIndices[MemberKey(id)] = identities.count
    identities.append(
      Identity(id: id, key: MemberKey(id), instance: instance, nameIndex: nameIndex)
    )
  }
}

/// The writes of one instance, indexed by version and by key.
struct InstanceHistory {
  /// The write of version *v* at index *v* − 1, or nil if readers never see that write.
  private var writes: [Write?] = []
  private(set) var keyRecords: [Key] = []
  private var keyIndices: [NameKey: Int] = [:]
  private(set) var liveCount = 0
  /// The versions of each update that has changed several keys.
  private(set) var updates: [ClosedRange<Version>] = []
  /// A lower bound for the earliest expiry of any key.
  private var earliestExpiry = Instant.never

  struct Write {
    let keyIndex: Int
    /// The value; nil for a deletion.
    let value: [UInt8]?
    /// The previous version that wrote the key, or zero if there is none.
    var previousVersion: Version = 0
  }

  struct Key {
    let name: String
    /// The last version that wrote the key; zero if none did yet.
    var version: Version = 0
    var isLive = false
    /// The versions that deleted the key, in ascending order.
    var deletions: [Version] = []
    /// When the key expires, on its owner's clock, or nil if it never does.
    var expiresAt: Instant?
    /// The time to live of the last write, which replicas know.
    var timeToLive: Duration = .zero
    /// Whether the key was ever deleted at a version that only its owner knows.
    var hasUntrackedDeletion = false
  }

  var version: Version { Version(writes.count) }

  func write(at version: Version) -> Write? {
    version >= 1 && version <= self.version ? writes[Int(version - 1)] : nil
  }

  func keyIndex(of name: String) -> Int? { keyIndices[NameKey(name: name)] }

  /// Returns the index of the entry's key if the owner wrote exactly this entry, otherwise nil.
  func keyIndex(matching entry: Entry) -> Int? {
    guard let index = write(at: entry.version)?.keyIndex, didWrite(entry, index),
      keyRecords[index].name.hasSameBytes(as: entry.key)
    else { return nil }
    return index
  }

  /// Returns whether the owner wrote the entry's value to the given key at the entry's version.
  func didWrite(_ entry: Entry, _ keyIndex: Int) -> Bool {
    guard let write = write(at: entry.version), let value = write.value else { return false }
    return write.keyIndex == keyIndex && value.hasSameBytes(as: entry.value)
  }

  /// Returns whether `version` set the key to the value that it had at version `reported`.
  ///
  /// A node that applies a snapshot need not emit an event for such a write.
  func isRewrite(_ version: Version, of reported: Version, _ keyIndex: Int) -> Bool {
    guard version > reported, let earlier = write(at: reported), let later = write(at: version)
    else { return false }
    return earlier.keyIndex == keyIndex && later.keyIndex == keyIndex && later.value != nil
      && earlier.value == later.value
  }

  /// Records an update that the application made, and assigns versions as the engine does.
  ///
  /// `now` is the time on the owner's clock.
  mutating func apply(_ changes: [Change], now: Instant) {
    let first = version + 1
    for change in changes { apply(change, now: now) }
    if version > first { updates.append(first...version) }
  }

  private mutating func apply(_ change: Change, now: Instant) {
    switch change {
    case .set(let name, let value, let timeToLive):
      let index = index(of: name)
      let key = keyRecords[index]
      let lifetime = timeToLive ?? .zero
      if !key.isLive || write(at: key.version)?.value != value || lifetime > key.timeToLive
        || lifetime * 2 < key.timeToLive
      {
        append(Write(keyIndex: index, value: value))
        keyRecords[index].timeToLive = lifetime
      }
      let expiresAt = timeToLive.map { now + $0 }
      keyRecords[index].expiresAt = expiresAt
      if let expiresAt { earliestExpiry = min(earliestExpiry, expiresAt) }
    case .delete(let name):
      guard let index = keyIndex(of: name), keyRecords[index].isLive else { return }
      append(Write(keyIndex: index, value: nil))
    }
  }

  /// Imports the writes that the owner made on its own up to `now`.
  ///
  /// These are deletions of expired keys, and internal entries.
  ///
  /// - Returns: An unexpected change, if any, and the number of internal entries.
  mutating func synchronize(with member: Member, now: Instant) -> (
    unexpected: String?, internalCount: Version
  ) {
    var unexpected: String?
    var isListed = [Bool](repeating: false, count: keyRecords.count)
    let startVersion = version
    var deletionCount: Version = 0
    for entry in member.allEntries {
      if let index = keyIndex(of: entry.key), index < isListed.count { isListed[index] = true }
      guard entry.version > version else { continue }
      padTo(entry.version - 1)
      let index = index(of: entry.key)
      if !entry.isDeleted {
        unexpected = "set \(entry)"
      } else if !isExpired(index, now: now) {
        unexpected = "deleted the unexpired key “\(entry.key)”"
      }
      deletionCount += 1
      append(Write(keyIndex: index, value: entry.isDeleted ? nil : entry.value))
    }
    padTo(member.version)
    for index in isListed.indices where !isListed[index] && keyRecords[index].isLive {
      // The key was deleted and compacted in one step, at the current version or an earlier one.
      if !isExpired(index, now: now) {
        unexpected = "lost the unexpired key “\(keyRecords[index].name)”"
      }
      deletionCount += 1
      keyRecords[index].hasUntrackedDeletion = true
      updateKeyRecord(Write(keyIndex: index, value: nil), at: version)
    }
    let count = version - startVersion
    if count < deletionCount {
      unexpected = unexpected ?? "used \(count) versions to delete \(deletionCount) expired keys"
    }
    return (unexpected, count - min(count, deletionCount))
  }

  /// Returns the key that expires first, if it expires before `time`.
  mutating func firstKey(dueBefore time: Instant) -> Key? {
    guard earliestExpiry < time else { return nil }
    let first = keyRecords.filter { $0.expiresAt != nil }.min { expiry($0) < expiry($1) }
    earliestExpiry = first.map(expiry) ?? .never
    return earliestExpiry < time ? first : nil
  }

  private func expiry(_ key: Key) -> Instant { key.expiresAt ?? .never }

  private func isExpired(_ keyIndex: Int, now: Instant) -> Bool {
    expiry(keyRecords[keyIndex]) <= now
  }

  /// Returns whether the key was deleted after `version`.
  func wasDeleted(_ keyIndex: Int, after version: Version) -> Bool {
    (keyRecords[keyIndex].deletions.last ?? 0) > version
  }

  /// Returns the version of the key's value as of `version`.
  ///
  /// Returns zero if the key wasn't live then, and nil if an untracked deletion hides the answer.
  func liveVersion(of keyIndex: Int, asOf version: Version) -> Version? {
    let key = keyRecords[keyIndex]
    if key.version <= version { return key.isLive ? key.version : 0 }
    guard !key.hasUntrackedDeletion else { return nil }
    var last = key.version
    while last > version, let write = write(at: last) { last = write.previousVersion }
    return write(at: last)?.value == nil ? 0 : last
  }

  private mutating func index(of name: String) -> Int {
    if let index = keyIndex(of: name) { return index }
    keyIndices[NameKey(name: name)] = keyRecords.count
    keyRecords.append(Key(name: name))
    return keyRecords.count - 1
  }

  private mutating func padTo(_ version: Version) {
    while self.version < version { writes.append(nil) }
  }

  private mutating func append(_ write: Write) {
    var write = write
    write.previousVersion = keyRecords[write.keyIndex].version
    writes.append(write)
    updateKeyRecord(write, at: version)
  }

  private mutating func updateKeyRecord(_ write: Write, at version: Version) {
    let wasLive = keyRecords[write.keyIndex].isLive
    keyRecords[write.keyIndex].version = version
    keyRecords[write.keyIndex].isLive = write.value != nil
    if write.value == nil {
      keyRecords[write.keyIndex].deletions.append(version)
      keyRecords[write.keyIndex].expiresAt = nil
    }
    liveCount += (write.value != nil ? 1 : 0) - (wasLive ? 1 : 0)
  }
}

extension [UInt8] {
  /// Returns whether both arrays are equal, comparing eight bytes at a time.
  func hasSameBytes(as other: [UInt8]) -> Bool {
    guard count == other.count else { return false }
    return withUnsafeBytes { mine in
      other.withUnsafeBytes { theirs in
        var offset = 0
        while offset + 8 <= mine.count {
          let word = mine.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
          guard word == theirs.loadUnaligned(fromByteOffset: offset, as: UInt64.self) else {
            return false
          }
          offset += 8
        }
        while offset < mine.count {
          guard mine[offset] == theirs[offset] else { return false }
          offset += 1
        }
        return true
      }
    }
  }
}
