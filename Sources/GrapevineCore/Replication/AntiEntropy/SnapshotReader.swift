/// Reassembles and applies the snapshots of one stream or ``Parcel``.
struct SnapshotReader: Sendable {
  private var staged: (key: MemberKey, snapshot: StagedSnapshot)?
  /// The member of the most recent snapshot, and the number of snapshots started for that member.
  private var lastSnapshot: (key: MemberKey, count: Int)?
  /// Whether a snapshot has contradicted a local replica.
  ///
  /// The replica's owner is then forced to start a new instance, at most once per stream.
  private var hasSeenForeignState = false

  /// The maximum number of snapshots of one member per stream.
  ///
  /// Several snapshots are needed if the owner compacts its tombstones during the exchange.
  private static let snapshotLimit = 8

  var stagedSize: Int { staged?.snapshot.footprint ?? 0 }

  /// Buffers a piece of a snapshot, and applies the snapshot once it is complete.
  ///
  /// `othersSize` is the memory that other streams' partial snapshots use.
  mutating func stage(
    _ section: Section,
    _ bytes: Span<UInt8>,
    othersSize: Int,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Bool {
    guard let state = section.state else { return false }
    guard state.isContinued || beginSnapshot(of: section.key) else {
      throw .malformed
    }
    guard section.key != node.key, let slot = node.members.slot(of: section.key) else {
      // Discard the buffered pieces. If the member reappeared, its snapshot would be missing the
      // piece that is skipped here.
      staged = nil
      return true
    }
    var snapshot = StagedSnapshot(state)
    if state.isContinued {
      // Ignore the rest of a snapshot whose start was dropped because the member was unknown.
      guard let staged, staged.key == section.key,
        staged.snapshot.isContinued(by: state)
      else {
        self.staged = nil
        return false
      }
      snapshot = staged.snapshot
    }
    staged = nil
    if let runs = section.retained {
      guard snapshot.retain(runs, bytes),
        snapshot.retainedCount <= UInt64(node.configuration.entryLimits.entryCount)
      else { throw .malformed }
    }
    guard snapshot.add(state, bytes, limits: node.configuration.entryLimits) else {
      throw .malformed
    }
    guard node.checkCapacity(for: othersSize + snapshot.footprint, slot) else { return false }
    guard state.isComplete else {
      staged = (section.key, snapshot)
      return true
    }
    guard let outcome = node.apply(snapshot, to: slot) else { return false }
    if outcome.isForeign, node.members.isLive(slot), !hasSeenForeignState {
      // Two processes wrote under one identity. Only a new instance can repair that.
      hasSeenForeignState = true
      node.forceNewGeneration(slot)
    }
    return outcome.isNew
  }

  /// Records the start of a snapshot; returns false if it is out of order or over the limit.
  ///
  /// Even a short snapshot costs a scan of the member's whole replica, so the number of snapshots
  /// is limited.
  private mutating func beginSnapshot(of key: MemberKey) -> Bool {
    var count = 1
    if let last = lastSnapshot, last.key >= key {
      count += last.count
      guard last.key == key, count <= Self.snapshotLimit else { return false }
    }
    lastSnapshot = (key, count)
    return true
  }
}
