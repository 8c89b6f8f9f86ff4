#if Etcd
  /// The mutex protocol for one claim: the oldest key in a queue holds the lock.
  ///
  /// A write whose response was lost may reach etcd after the claim has been deleted, and would
  /// then block the queue until the lease ends. To prevent that, each write is conditional on the
  /// version of the lease's barrier key. If a claim has an unanswered write, deleting the claim
  /// also increments that version, so the late write fails.
  struct Acquisition: Sendable {
    private let session: Session
    private let lease: Lease
    private let claim: Claim
    private var unansweredWriteCount = 0

    /// Creates a claim on `key`; nil if the lease is invalid.
    init?(of key: String, under lease: Lease, in session: Session) {
      guard let claim = lease.makeClaim(in: session.layout.queue(for: key)) else { return nil }
      self.session = session
      self.lease = lease
      self.claim = claim
    }

    /// Joins the queue and waits to be first in it.
    ///
    /// - Returns: The fencing token; nil if the key or lease was lost, or the task is cancelled.
    /// - Throws: A permanent error.
    mutating func acquire(
      onQueued: () -> Void,
      onLoss: @escaping @Sendable () -> Void
    ) async throws(EtcdError) -> UInt64? {
      guard var position = try await enqueue() else { return nil }
      onQueued()
      while !position.isFirst {
        guard await claim.waitForChange(), let next = try await readPosition() else { return nil }
        position = next
      }
      return isActive && claim.hold(epoch: position.revision, onLoss: onLoss)
        ? position.revision : nil
    }

    /// Monitors the key while the claim holds the lock, and then deletes the key.
    func finish() async {
      while let epoch = claim.epoch, await claim.waitForChange() {
        do {
          if try await readPosition()?.revision != epoch { claim.lose() }
        } catch {
          // An error doesn't mean that the lock is lost. Check again until the lease expires.
          claim.requestCheck()
        }
      }
      lease.forget(claim)
      // Send the plain deletion first, because an etcd that is out of space rejects the barrier
      // write.
      await retryUntilDone(on: .delete(claim.key))
      guard unansweredWriteCount > 0 else { return }
      await retryUntilDone(on: .delete(claim.key, raising: barrier, lease: lease.id))
    }

    private func retryUntilDone(on request: Request<Void>) async {
      while lease.isValid, (try? await session.attempt(request, under: lease)) == nil {}
    }

    private var isActive: Bool { lease.isValid && !Task.isCancelled }
    private var barrier: Key { session.layout.barrier(lease: lease.id) }

    private mutating func enqueue() async throws(EtcdError) -> Position? {
      while isActive {
        unansweredWriteCount += 1
        let result = try await session.attempt(
          .enqueue(
            claim.key,
            in: claim.queue,
            lease: lease.id,
            if: barrier,
            has: lease.barrierVersion
          ),
          under: lease
        )
        guard let result else { continue }
        unansweredWriteCount -= 1
        switch result {
        case .queued(let position): return position
        case .refused(let version): lease.barrierVersion = version
        }
      }
      return nil
    }

    private func readPosition() async throws(EtcdError) -> Position? {
      let request = Request.position(of: claim.key, in: claim.queue)
      while isActive {
        if let response = try await session.attempt(request, under: lease) { return response }
      }
      return nil
    }
  }
#endif
