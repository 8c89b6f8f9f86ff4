internal import Grapevine
internal import GrapevineCore

extension ChildCommand.Lease {
  /// Follows the lease behind a lock, for as long as the lock is held.
  ///
  /// - Throws: `CancellationError` if the lock is already lost.
  init(of lock: OwnershipLock, stopPeriod: Duration) throws {
    // Check the lock after reading each end, because a later lease doesn't cover this lock.
    let firstEnd = lock.leaseEnd
    guard lock.isHeld, let firstEnd else { throw CancellationError() }
    let (renewals, continuation) = AsyncStream<Instant>.makeStream(
      bufferingPolicy: .bufferingNewest(1)
    )
    let follower = Task {
      var end = firstEnd
      while let next = await lock.nextLeaseEnd(after: end), lock.isHeld {
        continuation.yield(next)
        end = next
      }
    }
    Task {
      await lock.waitUntilLost()
      continuation.finish()
      follower.cancel()
    }
    self.init(end: firstEnd, stopPeriod: stopPeriod, renewals: renewals)
  }
}
