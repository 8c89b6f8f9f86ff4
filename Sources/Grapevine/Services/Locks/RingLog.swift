import GrapevineCore
import GrapevineTransport

/// Writes the log records of one lock ring.
final class RingLog: Sendable {
  private let ring: String
  private let drain: Duration
  private let hub: NodeHub
  private let lastLoss: Locked<(key: String, loss: LockLoss?, time: Instant)?> = Locked(nil)

  /// The time for which a record also stands for other keys that are lost for the same reason.
  private static let lossPeriod: TimeAmount = .seconds(1)

  init(ring: String, drain: Duration, hub: NodeHub) {
    self.ring = ring
    self.drain = drain
    self.hub = hub
  }

  func recordOverrun(of key: String) { hub.recordDrainOverrun(ring: ring, key: key, drain: drain) }

  func recordDelay(of lock: OwnershipLock) {
    let fix =
      "find out what the work, `handOver` or `unload` waits for, or which `lock` lacks `unlock`"
    hub.log.report(
      .init(.drain, ring, variant: lock.key),
      .stuck,
      .warning,
      "a key can't move until its work has ended",
      ["ring": ring, "key": lock.key, "fix": fix]
    ) { [weak lock] _, _ in lock?.isDraining == true }
  }

  func recordRelock(of key: String) {
    let fix = "to share a lock, use `heldLock(of:)`"
    hub.log.write(
      .warning,
      "a task waits for a key that it has locked, or that this node serves",
      ["ring": ring, "key": key, "fix": fix]
    )
  }

  func recordStuckLoad(of key: String) {
    hub.failures.record(
      \.stuckLoads,
      as: .init(.stuck, ring, variant: "load"),
      .warning,
      "a shard is still loading",
      ["shard": key, "fix": "find out what `load` waits for"]
    )
  }

  func recordStoreError(_ error: any Error, of key: String) {
    hub.failures.record(
      \.failedAcquisitions,
      as: .init(.store, ring),
      .warning,
      "the lock store failed",
      ["ring": ring, "key": key, "reason": "\(error)"]
    )
  }

  func recordIgnoredEpoch(_ epoch: UInt64, of key: String) {
    let fix = "pass renew(above:) an epoch that a lock has had"
    hub.log.write(
      .warning,
      "ignored an epoch that is too high",
      ["ring": ring, "key": key, "epoch": "\(epoch)", "fix": fix]
    )
  }

  /// Logs a lost lock; `loss` is nil if the ring has its own store.
  func recordLoss(of key: String, _ loss: LockLoss?) {
    let now = MonotonicClock.now()
    let isNew = lastLoss.withLock { last in
      if let last, last.key != key, last.loss == loss, now.since(last.time) < Self.lossPeriod {
        return false
      }
      last = (key, loss, now)
      return true
    }
    // Claims end with the node too, and that end has its own record.
    guard isNew, loss != .stopped else { return }
    let reason = loss?.rawValue ?? "the store no longer guarantees the lock"
    if let election = Node.election(ofRing: ring) {
      hub.log.write(.warning, "lost the leadership", ["election": election, "reason": reason])
    } else {
      hub.log.write(.warning, "lost locks", ["ring": ring, "key": key, "reason": reason])
    }
  }
}
