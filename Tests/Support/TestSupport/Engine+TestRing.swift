package import GrapevineCore

extension Engine {
  /// Joins the ring with default locks that tests share, unless the node is in it already.
  package mutating func joinTestRing(now: Instant) {
    let header = RingAnnouncement.Header(rules: 0, isReady: true)
    let value = RingAnnouncement(header, locks: []).encoded(sizeLimit: 100)
    try? joinRing(Self.testRing, announcing: value, now: now)
  }

  /// Joins that ring, and claims a lock in it.
  package mutating func claimInTestRing(_ id: LockID, now: Instant) {
    joinTestRing(now: now)
    claimLock(id, in: Self.testRing.id, now: now)
  }

  private static let testRing: LockScope = LockScope(prefix: "test")
}
