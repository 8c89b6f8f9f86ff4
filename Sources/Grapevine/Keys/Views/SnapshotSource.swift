/// The items of a view or a shared map at one moment.
protocol TreeSnapshot: Sendable {
  var root: ItemTree? { get }
}

extension TreeSnapshot {
  func isSame(as other: Self) -> Bool { root?.identity == other.root?.identity }
}

/// Makes the snapshots of a view or a shared map.
protocol SnapshotSource: Sendable {
  associatedtype Snapshot: TreeSnapshot

  var reader: FeedReader { get }
  /// The snapshot with all changes so far.
  var current: Snapshot { get }
  /// The last snapshot that any reader has made.
  var latest: Snapshot { get }
}

extension SnapshotSource {
  /// Returns a snapshot that differs from `last`; nil once the node has ended, or if cancelled.
  func next(after last: Snapshot?, isolation: isolated (any Actor)?) async -> Snapshot? {
    while !Task.isCancelled, !reader.hasEnded {
      let current = current
      guard let last, last.isSame(as: current) else { return current }
      await reader.feed.readers.wait {
        // Another reader may have applied the changes already.
        reader.feed.hasChanges || !latest.isSame(as: last) || reader.hasEnded
      }
    }
    return nil
  }
}
