import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// The holders of the lock rings that a node's user has asked about, in them or not.
final class RingDirectoryCache: Sendable {
  private struct Entry {
    var directory = RingDirectory()
    /// The count of peer changes that the directory reflects.
    var changeCount: UInt64?
  }

  /// The most rings that are kept; one more empties the cache.
  static let limit = 256

  private let entries = Locked<[NameKey: Entry]>([:])

  func holder(
    of key: String,
    inRing prefix: String,
    at changeCount: UInt64,
    _ runtime: NodeRuntime
  ) -> Peer? {
    let (lock, ring) = (LockID(prefix: prefix, key: key), NameKey(name: prefix))
    func find(in entry: inout Entry) -> Peer? {
      if entry.changeCount != changeCount {
        let scope = LockScope(prefix: prefix)
        entry.directory.update(runtime.inspectEngine { $0.snapshot(of: scope, now: $1) })
        entry.changeCount = changeCount
      }
      let directory = entry.directory
      return directory.firstHolder(of: lock) { _ in true }.map { directory.members[$0].peer() }
    }
    return entries.withLock { entries in
      if entries.count >= Self.limit, entries[ring] == nil { entries = [:] }
      return find(in: &entries[ring, default: Entry()])
    }
  }
}
