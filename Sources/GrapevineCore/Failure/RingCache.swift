/// Caches the result of ``ObserverRings``, which scans all members, and decides when to recompute
/// it.
struct RingCache: Sendable {
  /// The members that observe this node; nil if they must be recomputed.
  private(set) var observers: [MemberKey]?
  private(set) var dueAt = Instant.never
  /// The arcs on which a membership change affects this node; nil if any change does.
  private var reach: ObserverRings.Reach?
  /// Whether a member may have dropped off the rings since they were computed.
  private(set) var hasLostObservers = false

  init(observers: [MemberKey]? = nil, reach: ObserverRings.Reach? = nil) {
    self.observers = observers
    self.reach = reach
  }

  /// Returns whether adding or removing this member could change the cached result.
  func depends(on key: MemberKey) -> Bool { observers == nil || reach?.holds(key) != false }

  /// Marks the rings for recomputation by the next round.
  mutating func invalidate(_ node: inout LocalNode) {
    if node.quirks.act(at: .lateRings) {
      dueAt = min(dueAt, node.clock.advanced(by: node.interval))
    } else {
      observers = nil
    }
  }

  /// Schedules an early recomputation, so that the members observed by a lost member get a new
  /// observer.
  mutating func noteLoss(_ node: LocalNode) {
    hasLostObservers = true
    dueAt = min(dueAt, node.clock.advanced(by: node.interval / 16))
  }
}
