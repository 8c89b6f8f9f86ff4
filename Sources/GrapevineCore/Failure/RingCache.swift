/// What a node keeps of the ``ObserverRings``, and when they are to be computed anew: that takes a
/// walk through all members.
struct RingCache: Sendable {
  /// Who observes this node; nil where that is to be computed anew.
  private(set) var observers: [MemberKey]?
  private(set) var dueAt = Instant.never
  /// Where on the rings a member makes a difference to this node; nil if it does anywhere.
  private var reach: ObserverRings.Reach?
  /// Says that a member fell off the rings since they were computed, or may have.
  private(set) var hasLostObservers = false

  init(observers: [MemberKey]? = nil, reach: ObserverRings.Reach? = nil) {
    self.observers = observers
    self.reach = reach
  }

  /// Says whether it matters that a member comes onto the rings, or falls off them.
  func depends(on key: MemberKey) -> Bool { observers == nil || reach?.holds(key) != false }

  /// Lets the rings be computed with the next round.
  mutating func invalidate(_ node: inout LocalNode) {
    if node.quirks.act(at: .lateRings) {
      dueAt = min(dueAt, node.clock.advanced(by: node.interval))
    } else {
      observers = nil
    }
  }

  /// Lets the rings be computed soon, so that whom a lost member observed is not left alone.
  mutating func noteLoss(_ node: LocalNode) {
    hasLostObservers = true
    dueAt = min(dueAt, node.clock.advanced(by: node.interval / 16))
  }
}
