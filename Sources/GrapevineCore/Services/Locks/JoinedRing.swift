/// Identifies a lock ring on the wire: the XXH64 of its prefix.
package typealias RingID = UInt64

/// The settings under which the engine grants the locks of a ring.
package struct RingTerms: Sendable {
  /// The ring's prefix, for diagnostics.
  let name: String
  /// How long a lost lock stays blocked while its work is still running.
  let drain: TimeAmount
  /// The most members that the ring ever has, or nil for default locks.
  package let majorityOf: Int?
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
  /// The ring's own voters, if it has `majorityOf`.
  var majority: FixedMajority?
  var reportedStatus: MajorityStatus?
  /// Whether the node has ever been able to take the ring's locks.
  var hasStarted: Bool = false

  init(_ scope: LockScope, _ terms: RingTerms, _ node: inout LocalNode) {
    (id, self.scope, self.terms) = (scope.id, scope, terms)
    majority = terms.majorityOf.map { FixedMajority(of: scope, size: $0, node) }
  }

  var usesRoster: Bool { terms.majorityOf == nil && terms.usesEngine }
  var nextDue: Instant { min(auditAt, majority?.lease.nextDue ?? .never) }
}

extension LocalNode {
  /// Returns whether a member's locks need `majorityOf`, or nil if it isn't in the ring.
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

  func sortedLocks(in ring: RingID) -> [LockID] {
    claims.compactMap { $0.value.ring == ring ? $0.key : nil }.sorted()
  }

  mutating func enter(_ scope: LockScope, _ terms: RingTerms, _ node: inout LocalNode) {
    let ring = JoinedRing(scope, terms, &node)
    if ring.usesRoster { wakeVoting(&node) }
    rings.append(ring)
    reportStatuses(&node)
    nextDue = min(nextDue, ring.nextDue)
  }

  mutating func exit(_ ring: RingID, _ node: inout LocalNode) {
    for id in sortedLocks(in: ring) { release(id, &node) }
    rings.removeAll { $0.id == ring }
  }
}
