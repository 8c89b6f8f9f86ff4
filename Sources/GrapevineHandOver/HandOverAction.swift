package import GrapevineCore

/// Identifies one attempt to acquire a key, and the lock that results from it.
package struct LockTicket: Hashable, Sendable {
  package let lock: LockID
  let number: UInt64
}

/// An action that the driver of a ``HandOver`` must perform, in the order emitted.
package enum HandOverAction: Sendable {
  /// Request the key from the store, and report `queued`, `acquired` and `lost` with the ticket.
  case acquire(LockTicket, key: String)
  case cancelAcquisition(LockTicket)
  /// Pass the lock to every caller that waits for the key or serves it.
  case grant(LockTicket, key: String, epoch: UInt64)
  /// Cancel the lock's work; the lock stays held.
  case drain(LockTicket)
  /// End the lock, cancel its work, and then release it in the store.
  case release(LockTicket, key: String, epoch: UInt64)
  /// End the lock, which the store no longer guarantees, and cancel its work.
  case revoke(LockTicket)
  /// Tell the store that no work runs under a lost lock any more.
  case reportStop(LockID)
  /// Report that work under an ended lock has outlasted the drain period.
  case reportOverrun(LockTicket, key: String)
  /// Report that work keeps a key from moving, in a ring without a drain period.
  case reportDelay(LockTicket, key: String)
  case reportStuckLoad(key: String)
  case announce(RingValue)
}

/// The timeouts of a ring member, for its own work and for other members.
package struct HandOverTiming: Sendable {
  /// How long cancelled work keeps its lock; `max` unless the program has set a drain period.
  let drain: TimeAmount
  /// How long cancelled work is expected to take at most, and is awaited after its lock is lost.
  package let patience: TimeAmount
  /// How long cancelled work may run before it counts as stuck and other members stand in.
  let stuckThreshold: TimeAmount
  /// How long to wait for another member to acquire a key; that member may be new or have crashed.
  let takeoverTimeout: TimeAmount
  /// How long this node, once ready, waits for members that started at the same time to become
  /// ready.
  let startupGrace: TimeAmount
  /// The gossip interval, which also staggers the members that try to acquire an abandoned key.
  let gossipInterval: TimeAmount
  /// How long a load may take, unless another member has loaded the key much faster.
  ///
  /// With nil, as in the survey's control runs, no load is ever given up.
  package var loadLimit: TimeAmount? = .seconds(300)

  package static var defaultPatience: Duration { .seconds(10) }

  /// Derives the timeouts from a node's settings; `drain` is nil for a ring without a drain period.
  package init(drain: Duration?, _ configuration: GossipConfiguration) {
    let interval = configuration.interval
    self.drain = drain.map(TimeAmount.init) ?? .max
    patience = TimeAmount(drain ?? Self.defaultPatience)
    stuckThreshold = TimeAmount(interval * 2)
    takeoverTimeout = TimeAmount(configuration.lockGrace + interval * 6)
    startupGrace = TimeAmount(configuration.lockGrace)
    gossipInterval = TimeAmount(interval)
  }

  /// How long cancelled work may run before it is reported as an overrun.
  ///
  /// Work is reported only after its lock has ended.
  var overrunThreshold: TimeAmount { patience > .zero ? patience : stuckThreshold }
}
