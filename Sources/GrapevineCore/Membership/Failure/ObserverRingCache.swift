/// Caches the result of ``ObserverRings``, and decides when to recompute that result.
///
/// Computing the rings scans all members.
struct ObserverRingCache: Sendable {
  /// The members that observe this node; nil if they must be recomputed.
  private(set) var observers: [MemberKey]?
  private(set) var dueAt = Instant.never
  /// The arcs on which a membership change affects this node; nil if any change does.
  private var arcs: ObserverRings.Arcs?
  /// Whether a member may have dropped off the rings since they were computed.
  private(set) var hasLostObservers = false

  init(observers: [MemberKey]? = nil, arcs: ObserverRings.Arcs? = nil) {
    self.observers = observers
    self.arcs = arcs
  }

  /// Returns whether adding or removing this member could change the cached result.
  func depends(on key: MemberKey) -> Bool { observers == nil || arcs?.contains(key) != false }

  /// Marks the rings for recomputation by the next round.
  mutating func invalidate(_ node: inout LocalNode) {
    if node.injectedFaults.fires(at: .staleRings) {
      dueAt = min(dueAt, node.clock.advanced(by: node.interval))
    } else {
      observers = nil
    }
  }

  /// Schedules an early recomputation after a member dropped off the rings.
  ///
  /// The members that it observed need a new observer.
  mutating func recordMemberLoss(_ node: LocalNode) {
    hasLostObservers = true
    dueAt = min(dueAt, node.clock.advanced(by: node.interval.sixteenth))
  }
}
