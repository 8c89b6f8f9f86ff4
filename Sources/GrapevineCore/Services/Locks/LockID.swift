import GrapevineHashing

/// Identifies a lock on the wire: the XXH64 of its name.
package struct LockID: Hashable, Sendable, Comparable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  /// Creates the ID of the lock for `key` in the ring named `prefix`.
  package init(prefix: String, key: String) {
    var stream = XXH64.Stream()
    stream.append(contentsOf: prefix.utf8)
    // UTF-8 never contains this byte, so it can't be part of the prefix.
    stream.append(0xFF)
    stream.append(contentsOf: key.utf8)
    rawValue = stream.value
  }

  package static func < (first: LockID, second: LockID) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// The fencing number of a lock grant; later grants of the same lock have higher epochs.
package typealias LockEpoch = UInt64

/// A deadline at which a lock's state must be checked again.
package struct LockTimer: Comparable, Sendable {
  package let dueAt: Instant
  package let lock: LockID

  package init(dueAt: Instant, lock: LockID) {
    self.dueAt = dueAt
    self.lock = lock
  }

  package static func < (first: LockTimer, second: LockTimer) -> Bool {
    (first.dueAt, first.lock) < (second.dueAt, second.lock)
  }
}
