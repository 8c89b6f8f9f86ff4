/// A backend that grants each lock to one node at a time.
///
/// A ``LockRing`` decides which node should hold a key, and its store enforces mutual exclusion.
/// The default store needs most of the cluster's voters, and keeps locks only in memory. To keep
/// them on disks, use `EtcdLockStore` from the trait `Etcd`, or build a
/// store on another service that grants locks with fencing numbers.
///
/// A store needs ``acquire(_:onLoss:)`` and ``release(_:epoch:)``. The other requirements have
/// defaults.
public protocol LockStore: Sendable {
  /// Waits until no other node holds `key`, and acquires it.
  ///
  /// Call `onLoss` if the store can no longer guarantee the lock and ``release(_:epoch:)`` hasn't
  /// been called yet. If the task is cancelled, either don't acquire the lock or release it again.
  ///
  /// - Returns: A fencing number that is higher than all earlier ones for the key.
  func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) async throws -> UInt64

  /// Acquires `key` like ``acquire(_:onLoss:)``, and reports when the request is queued.
  ///
  /// Call `onQueued` as soon as the request waits for nothing but another node's lock. The ring
  /// then asks the holder to hand the key over. The default implementation calls `onQueued`
  /// immediately.
  func acquire(
    _ key: String,
    onQueued: @escaping @Sendable () -> Void,
    onLoss: @escaping @Sendable () -> Void
  ) async throws -> UInt64

  /// Releases `key`, if the node still holds it with this fencing number.
  func release(_ key: String, epoch: UInt64)

  /// Whether the store can guarantee the lock at this moment; true by default.
  ///
  /// A process that resumes from a pause calls this before `onLoss` has had a chance to run. So
  /// check the clock here, and don't wait for the network.
  func guarantees(_ key: String, epoch: UInt64) -> Bool

  /// Whether the store can grant locks to this node now; true by default.
  ///
  /// While this property is false, other members stand in for this node. The ring polls this
  /// property several times a second.
  var canGrant: Bool { get }
}

/// A store that retries by itself, so that its errors are final.
package protocol RetryingLockStore: LockStore {}

extension LockStore {
  /// Calls `onQueued`, and then ``acquire(_:onLoss:)``.
  public func acquire(
    _ key: String,
    onQueued: @escaping @Sendable () -> Void,
    onLoss: @escaping @Sendable () -> Void
  ) async throws -> UInt64 {
    onQueued()
    return try await acquire(key, onLoss: onLoss)
  }

  /// Returns true, so a lock counts as held until the store calls `onLoss`.
  public func guarantees(_ key: String, epoch: UInt64) -> Bool { true }

  /// Always true.
  public var canGrant: Bool { true }
}
