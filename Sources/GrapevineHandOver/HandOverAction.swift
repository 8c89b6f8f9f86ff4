package import GrapevineCore

/// Identifies one acquisition of a key, and the lock that comes of it.
package struct LockTicket: Hashable, Sendable {
  package let lock: LockID
  let number: UInt64
}

/// What the code around a ``HandOver`` has to do, in order.
package enum HandOverAction: Sendable {
  /// Ask the store for the key, and report `queued`, `acquired` and `lost` with the ticket.
  case acquire(LockTicket, key: String)
  case cancelAcquisition(LockTicket)
  /// Give the lock to all that wait for the key or serve it.
  case grant(LockTicket, key: String, epoch: UInt64)
  /// Cancel the lock's work; the lock stays held.
  case drain(LockTicket)
  /// End the lock, cancel its work, and then release it in the store.
  case release(LockTicket, key: String, epoch: UInt64)
  /// End the lock, which the store no longer guarantees, and cancel its work.
  case revoke(LockTicket)
  /// The lock has ended, and its work has outlasted the drain period.
  case reportOverrun(LockTicket, key: String)
  case announce(RingValue)
}

/// How long a member of a ring waits for its own work and for other members.
package struct HandOverTiming: Sendable {
  /// How long cancelled work keeps its lock when another member waits for it.
  let drain: UInt64
  /// The same when the node itself stops serving; without a drain period there is no limit.
  let stop: UInt64
  /// After this time, cancelled work counts as stuck, and other members stand in for its key.
  let stuck: UInt64
  /// How long a member waits for another that should take a key: it may be new, or have crashed.
  let patience: UInt64
  /// How much later than this node the members that started with it can be ready.
  let start: UInt64
  /// The time between two members that try to take an abandoned key.
  let turn: UInt64

  /// Derives the times from a node's settings; `drain` is nil for a ring without a drain period.
  package init(drain: Duration?, _ configuration: GossipConfiguration) {
    let interval = configuration.interval
    self.drain = drain?.wholeNanoseconds ?? 0
    stop = drain?.wholeNanoseconds ?? .max
    stuck = (interval * 2).wholeNanoseconds
    patience = (configuration.lockGrace + interval * 6).wholeNanoseconds
    start = configuration.lockGrace.wholeNanoseconds
    turn = interval.wholeNanoseconds
  }

  /// After this time, cancelled work without a lock is reported.
  var overrun: UInt64 { drain > 0 ? drain : stuck }
}
