import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Caches the holders of the lock rings that the user has queried, whether or not the node is in
/// them.
final class RingDirectoryCache: Sendable {
  private struct Entry {
    var directory = RingDirectory()
    /// The peer change count that the directory reflects.
    var changeCount: UInt64?
  }

  /// The maximum number of cached rings; adding another clears the cache.
  static let limit = 256

  private let entries = Locked<[NameKey: Entry]>([:])

  func holder(
    of key: String,
    inRing prefix: String,
    at changeCount: UInt64,
    _ runtime: NodeRuntime
  ) -> Peer? {
    let lock = LockID(prefix: prefix, key: key)
    return read(prefix, at: changeCount, runtime) { entry in
      entry.directory.holder(of: lock).map { entry.directory.members[$0].peer() }
    }
  }

  private func read<Result>(
    _ prefix: String,
    at changeCount: UInt64,
    _ runtime: NodeRuntime,
    _ body: (inout Entry) -> Result
  ) -> Result {
    let ring = NameKey(name: prefix)
    func find(in entry: inout Entry) -> Result {
      if entry.changeCount != changeCount {
        let scope = LockScope(prefix: prefix)
        entry.directory.update(runtime.inspectEngine { $0.snapshot(of: scope, now: $1) })
        entry.changeCount = changeCount
      }
      return body(&entry)
    }
    return entries.withLock { entries in
      if entries.count >= Self.limit, entries[ring] == nil { entries = [:] }
      return find(in: &entries[ring, default: Entry()])
    }
  }
}
