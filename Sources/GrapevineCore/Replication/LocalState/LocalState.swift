/// Manages this node's own keys: sets and deletes them, expires them, and compacts their
/// tombstones.
///
/// Only this node changes these keys. They are stored in its own record in the member table.
struct LocalState: Sendable {
  private var timeToLive = TimeToLive()
  private var tombstones = TombstoneClock()

  var nextDue: Instant { timeToLive.nextDue }

  /// Applies all changes with consecutive versions, or none.
  mutating func update(_ changes: [Change], _ node: inout LocalNode) throws(StateError) {
    try node.checkWritable()
    for change in changes { try change.check(node.configuration) }
    let limit = node.configuration.entryLimit
    guard node.members.state(node.slot).hasCapacity(for: changes, limit: limit) else {
      throw .tooManyEntries(limit: limit)
    }
    for change in changes { apply(change, &node) }
  }

  /// Sets one of the library's reserved keys.
  mutating func set(
    reserved key: String,
    _ value: [UInt8],
    _ node: inout LocalNode
  ) throws(StateError) {
    try node.checkWritable()
    Self.compactIfFull(for: key, &node)
    _ = node.members.update(node.slot) { $0.state.set(key: key, value: value) }
  }

  private mutating func apply(_ change: Change, _ node: inout LocalNode) {
    switch change {
    case .set(let key, let value, let duration):
      Self.compactIfFull(for: key, &node)
      _ = node.members.update(node.slot) { $0.state.set(key: key, value: value) }
      guard let duration else {
        if !Mutation.keepOldTimeToLive.isEnabled { timeToLive.set(key, version: 0, dueAt: nil) }
        return
      }
      let version = node.members.state(node.slot).find(key)?.version ?? 0
      timeToLive.set(key, version: version, dueAt: node.clock + duration)
    case .delete(let key):
      delete(key, &node)
    }
  }

  mutating func delete(_ key: String, _ node: inout LocalNode) {
    let slot = node.slot
    guard node.members.update(slot, { $0.state.delete(key: key) }) else { return }
    timeToLive.set(key, version: 0, dueAt: nil)
    tombstones.recordTombstone(node.members.state(slot), at: node.clock)
  }

  /// Deletes the next key whose time to live has passed; returns false if there is none.
  mutating func expireNextKey(_ node: inout LocalNode) -> Bool {
    guard node.phase == .active, let key = timeToLive.popExpired(now: node.clock) else {
      return false
    }
    delete(key, &node)
    return true
  }
}

// MARK: Compaction

extension LocalState {
  /// Drops the older half of the tombstones, regardless of age, if adding `key` would exceed the
  /// entry limit.
  ///
  /// Replicas count tombstones toward the entry limit, so the owner must count them too. A replica
  /// that missed the dropped tombstones gets a snapshot.
  private static func compactIfFull(for key: String, _ node: inout LocalNode) {
    let slot = node.slot
    guard node.members.state(slot).entryCount >= node.configuration.entryLimits.entryCount,
      node.members.state(slot).find(key) == nil,
      let bound = node.members.state(slot).medianTombstone
    else { return }
    node.members.update(slot) { $0.state.compact(upTo: bound) }
    node.metrics.compactions += 1
  }

  /// Drops the old tombstones if there are enough of them, and returns whether any were dropped.
  mutating func compact(_ node: inout LocalNode) -> Bool {
    let slot = node.slot
    let isForced = node.injectedFaults.fires(at: .earlyCompaction)
    let bound = tombstones.compactionBound(
      for: node.members.state(slot),
      threshold: isForced ? 1 : node.configuration.compactThreshold,
      age: isForced ? .zero : TimeAmount(node.configuration.tombstoneAge),
      now: node.clock
    )
    guard let bound else { return false }
    node.members.update(slot) { $0.state.compact(upTo: bound) }
    node.metrics.compactions += 1
    return true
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
