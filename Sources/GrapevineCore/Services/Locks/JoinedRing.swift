/// Identifies a lock ring on the wire: the XXH64 of its prefix.
package typealias RingID = UInt64

/// The settings under which the engine grants the locks of a ring.
package struct RingTerms: Sendable {
  /// The ring's prefix, for diagnostics.
  let name: String
  /// How long a lost lock stays blocked while its work is still running.
  let drain: TimeAmount
  /// The most members that the ring ever has, or nil if locks need no majority.
  let majorityOf: Int?
  /// Whether the engine grants the locks, and not another store.
  package var usesEngine: Bool = true

  /// The maximum value of ``majorityOf``.
  package static let sizeLimit: Int = 64

  package init(name: String = "", drain: Duration? = nil, majorityOf: Int? = nil) {
    self.name = name
    self.drain = TimeAmount(drain ?? .zero)
    self.majorityOf = majorityOf
  }

  /// Returns the largest ring whose members fit in a vote.
  package static func sizeLimit(_ configuration: GossipConfiguration) -> Int {
    min(sizeLimit, LeaseReply.capacity(packetSize: configuration.maximumPacketSize))
  }
}

/// The engine's state for a lock ring that this node is in.
struct JoinedRing: Sendable {
  let id: RingID
  let scope: LockScope
  let terms: RingTerms
  /// When to check that the announcement no longer lists lost locks.
  var auditAt: Instant = .never
  /// The lease, or nil if locks need no majority.
  var lease: Lease?
  /// The claims that may be waiting for the lease or for one of its rounds.
  var recentClaims: Set<LockID> = []
  var reportedStatus: MajorityStatus?

  init(_ scope: LockScope, _ terms: RingTerms, _ node: inout LocalNode) {
    (id, self.scope, self.terms) = (scope.id, scope, terms)
    lease = terms.majorityOf.map { Lease(in: scope, size: $0, &node) }
  }

  var waitsInMinority: Bool { lease == nil && terms.usesEngine }
  var nextDue: Instant { min(auditAt, lease?.nextDue ?? .never) }

  func status(now: Instant) -> MajorityStatus? { lease?.status(ring: terms.name, now: now) }
}

extension LocalNode {
  /// Returns whether a member's locks need a majority, or nil if it isn't in the ring.
  func usesMajority(_ member: MemberKey, in scope: LockScope) -> Bool? {
    guard let slot = members.slot(of: member), let entry = members.state(slot).find(scope.key),
      !entry.isDeleted
    else { return nil }
    return RingAnnouncement.usesMajority(entry.bytes[entry.header.value])
  }
}

extension Locks {
  var hasRings: Bool { !rings.isEmpty }

  func index(of ring: RingID?) -> Int? { rings.firstIndex { $0.id == ring } }

  func lease(in ring: RingID?) -> Lease? { index(of: ring).flatMap { rings[$0].lease } }

  func sortedLocks(in ring: RingID) -> [LockID] {
    claims.compactMap { $0.value.ring == ring ? $0.key : nil }.sorted()
  }

  mutating func enter(_ scope: LockScope, _ terms: RingTerms, _ node: inout LocalNode) {
    // A ring needs the members' pause limits.
    for member in hasRings ? [] : node.livePeers { scheduleHandshake(member, &node) }
    let ring = JoinedRing(scope, terms, &node)
    rings.append(ring)
    nextDue = min(nextDue, ring.nextDue)
  }

  mutating func exit(_ ring: RingID, _ node: inout LocalNode) {
    for id in sortedLocks(in: ring) { release(id, &node) }
    rings.removeAll { $0.id == ring }
  }
}
