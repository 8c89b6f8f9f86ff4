/// Manages this node's own keys: sets and deletes them, expires them, and compacts their
/// tombstones.
///
/// Only this node changes these keys. They are stored in its own record in the member table.
package struct LocalState: Sendable {
  private var timeToLive: TimeToLive = TimeToLive()
  /// The time of the next slice of expired keys.
  private var expiryResumesAt: Instant = .zero
  /// When each tombstone was written.
  private var tombstones: VersionTimes = VersionTimes()
  private var deletionsSinceCompaction: Int = 0

  /// The most keys that expire in one step, which keeps the engine's lock short.
  package static var expiryLimit: Int { 256 }
  /// The tombstones in one slice of a large compaction, unless `compactThreshold` is higher.
  package static var compactionLimit: Int { 2_048 }

  var nextDue: Instant { max(timeToLive.nextDue, expiryResumesAt) }

  /// Applies all changes with consecutive versions, or none.
  mutating func update(_ changes: [Change], _ node: inout LocalNode) throws(StateError) {
    try node.checkWritable()
    for change in changes { try change.check(node.configuration) }
    let limit = node.configuration.entryLimit
    guard node.members.state(node.slot).hasCapacity(for: changes, limit: limit) else {
      throw .tooManyEntries(limit: limit)
    }
    let base = node.ownVersion
    for change in changes { apply(change, &node) }
    if node.ownVersion > base + 1 { node.members.update(node.slot) { $0.state.markUpdate() } }
  }

  /// Sets one of the library's reserved keys.
  mutating func set(
    reserved key: String,
    _ value: [UInt8],
    _ node: inout LocalNode
  ) throws(StateError) {
    try node.checkWritable()
    node.recordReservedKey(key)
    set(key, value, for: nil, &node)
  }

  private mutating func apply(_ change: Change, _ node: inout LocalNode) {
    switch change {
    case .set(let key, let value, let duration): set(key, value, for: duration, &node)
    case .delete(let key): delete(key, &node)
    }
  }

  private mutating func set(
    _ key: String,
    _ value: [UInt8],
    for duration: Duration?,
    _ node: inout LocalNode
  ) {
    let slot = node.slot
    compactIfFull(for: key, &node)
    var dueAt = duration.map { node.clock + $0 }
    if !timeToLive.isEmpty || tombstones.items.count > 0,
      let old = node.members.state(slot).find(key)?.version
    {
      tombstones.remove(old)
      let oldDueAt = timeToLive.remove(old)
      if Mutation.keepOldTimeToLive.isEnabled { dueAt = dueAt ?? oldDueAt }
    }
    _ = node.members.update(slot) { $0.state.set(key: key, value: value, timeToLive: duration) }
    if let dueAt, let version = node.members.state(slot).find(key)?.version {
      timeToLive.add(version, dueAt: dueAt)
    }
  }

  mutating func delete(_ key: String, _ node: inout LocalNode) {
    let slot = node.slot
    if !timeToLive.isEmpty, let old = node.members.state(slot).find(key)?.version {
      timeToLive.remove(old)
    }
    // One compaction in each round wouldn't keep up with fast deletions.
    if deletionsSinceCompaction >= Self.compactionLimit / 2 { _ = compact(&node) }
    guard node.members.update(slot, { $0.state.delete(key: key) }) else { return }
    tombstones.add(node.clock, for: node.members.state(slot).version)
    deletionsSinceCompaction += 1
  }

  /// Deletes the next slice of the keys whose time to live has passed.
  mutating func expireKeys(_ node: inout LocalNode) {
    guard node.phase == .active else { return }
    for _ in 0..<Self.expiryLimit {
      guard let version = timeToLive.firstExpired(now: node.clock) else { return }
      timeToLive.remove(version)
      if let key = node.members.state(node.slot).entry(at: version)?.key { delete(key, &node) }
    }
    expiryResumesAt = node.clock.advanced(by: .nanoseconds(1))
  }
}

// MARK: Compaction

extension LocalState {
  /// Drops up to half of the tombstones, regardless of age, if `key` would exceed the entry limit.
  ///
  /// Replicas count tombstones toward the entry limit, so the owner must count them too. A replica
  /// that missed the dropped tombstones gets a snapshot.
  private mutating func compactIfFull(for key: String, _ node: inout LocalNode) {
    guard tombstones.items.count > 0,
      node.members.state(node.slot).entryCount >= node.configuration.entryLimits.entryCount,
      node.members.state(node.slot).find(key) == nil
    else { return }
    dropTombstones(min((tombstones.items.count + 1) / 2, Self.compactionLimit), &node)
  }

  /// Drops a slice of the old tombstones if there are enough, and returns whether it did.
  mutating func compact(_ node: inout LocalNode) -> Bool {
    deletionsSinceCompaction = 0
    let isForced = node.injectedFaults.fires(at: .earlyCompaction)
    let threshold = isForced ? 1 : node.configuration.compactThreshold
    guard tombstones.items.count >= threshold else { return false }
    let (age, now) = (isForced ? .zero : TimeAmount(node.configuration.tombstoneAge), node.clock)
    let limit = max(threshold, Self.compactionLimit)
    var oldCount: Int = 0
    for item in tombstones.items.elements {
      guard oldCount < limit + threshold, now.since(item.time) >= age
      else { break }
      oldCount += 1
    }
    guard oldCount >= threshold else { return false }
    // A rest below the threshold would stay, so the last slice takes it along.
    dropTombstones(oldCount < limit + threshold ? oldCount : limit, &node)
    return true
  }

  private mutating func dropTombstones(_ count: Int, _ node: inout LocalNode) {
    guard let bound = tombstones.items.elements.dropFirst(count - 1).first?.version else { return }
    tombstones.removeOldest(count)
    node.members.update(node.slot) { $0.state.compact(upTo: bound) }
    node.metrics.compactions += 1
  }
}

// MARK: Validation

extension VersionedState {
  /// Returns whether the number of live entries stays within `limit` at each step of `changes`.
  fileprivate func hasCapacity(for changes: [Change], limit: Int) -> Bool {
    var count = liveCount
    guard count + changes.count > limit else { return true }
    /// Whether each changed key has a value after the changes so far.
    var hasValue: [NameKey: Bool] = [:]
    for change in changes {
      let (key, isSet) =
        switch change {
        case .set(let key, _, _): (key, true)
        case .delete(let key): (key, false)
        }
      let hadValue = hasValue[NameKey(name: key)] ?? (find(key)?.isDeleted == false)
      hasValue[NameKey(name: key)] = isSet
      guard isSet != hadValue else { continue }
      count += isSet ? 1 : -1
      guard !isSet || count <= limit else { return false }
    }
    return true
  }
}

extension LocalNode {
  func checkWritable() throws(StateError) {
    switch phase {
    case .active: break
    case .left: throw .hasLeft
    case .superseded(let rival): throw .nameTaken(by: rival)
    }
  }
}

extension Change {
  fileprivate func check(_ configuration: GossipConfiguration) throws(StateError) {
    switch self {
    case .delete(let key):
      try Self.check(key, configuration)
    case .set(let key, let value, let timeToLive):
      try Self.check(key, configuration)
      guard value.count <= configuration.valueSizeLimit else {
        throw .valueTooLarge(
          key: key,
          size: value.count,
          limit: configuration.valueSizeLimit
        )
      }
      if let timeToLive, timeToLive <= .zero {
        throw .timeToLiveNotPositive(key: key, timeToLive: timeToLive)
      }
    }
  }

  private static func check(
    _ key: String,
    _ configuration: GossipConfiguration
  ) throws(StateError) {
    let size = key.utf8.count
    guard size > 0 else { throw .emptyKey }
    guard size <= configuration.keySizeLimit else {
      throw .keyTooLong(key: key, size: size, limit: configuration.keySizeLimit)
    }
    guard !key.utf8.starts(with: ReservedKeys.prefix.utf8) else { throw .reservedKey(key: key) }
  }
}
