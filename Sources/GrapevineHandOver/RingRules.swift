package import GrapevineCore
package import GrapevineSharding

/// The placement settings with which a member joined a lock ring.
package struct RingRules: Sendable {
  package let prefix: String
  /// The sharder that places keys until all members have the same placement.
  let fallback: any RingSharder
  let placement: (any RingSharder)?
  let evenKeys: EvenKeys
  /// Whether roles and weights apply, so that viewers own no keys.
  ///
  /// They take effect once the ring has a participant.
  let usesRoles: Bool
  /// A hash of the placement and the even keys, or zero without a placement.
  package let fingerprint: UInt64
  /// The most members that the ring ever has, or nil if locks need no majority.
  package let majorityOf: Int?
  /// Whether the work on a key begins with a load, and reports its outcome.
  package var loadsKeys: Bool = false

  package init<Peer: RingPeer>(
    prefix: String,
    fallback: (any Sharder<Peer>)?,
    placement: (any Sharder<Peer>)? = nil,
    evenKeys keys: [String] = [],
    usesRoles: Bool = true,
    majorityOf: Int? = nil
  ) throws(ShardingError) {
    self.prefix = prefix
    self.majorityOf = majorityOf
    self.usesRoles = usesRoles
    let sharder: any Sharder<Peer> =
      if let fallback { fallback } else { try HashRing<Peer>(tokensPerNode: 256) }
    self.fallback = SharderAdapter(sharder: sharder)
    self.placement = placement.map { SharderAdapter(sharder: $0) }
    evenKeys = EvenKeys(keys, prefix: prefix)
    guard var algorithm = self.placement else {
      fingerprint = 0
      return
    }
    algorithm.replaceMembers(with: [])
    var bytes: [UInt8] = []
    bytes.appendFixed(algorithm.fingerprint, size: 8)
    for lock in evenKeys.locks { bytes.appendFixed(lock.rawValue, size: 8) }
    fingerprint = ShardKey(bytes: bytes).rawValue | 1
  }

  package var hasPlacement: Bool { placement != nil }
  package var evenKeyCount: Int { evenKeys.locks.count }

  /// Returns a member of the ring that has another placement or other even keys.
  package func firstDissenter(in ring: RingSnapshot) -> MemberID? {
    ring.members.first { RingAnnouncement($0.announcement.value)?.header.rules != fingerprint }?
      .member.id
  }

  package func key(_ name: String) -> RingKey { RingKey(name, prefix: prefix) }
}

extension RingRules {
  /// Creates the rules of a ring that shares `keys` evenly, regardless of roles and weights.
  package init(prefix: String, sharing keys: [String], majorityOf: Int?) throws(ShardingError) {
    try self.init(
      prefix: prefix,
      fallback: Rendezvous<WeightedMember>(),
      placement: Rendezvous<WeightedMember>(),
      evenKeys: keys,
      usesRoles: false,
      majorityOf: majorityOf
    )
  }
}

/// A key of a ring, with its lock ID.
package struct RingKey: Sendable {
  package let name: String
  package let lock: LockID

  package init(_ name: String, prefix: String) {
    self.name = name
    lock = LockID(prefix: prefix, key: name)
  }
}

/// The keys that are distributed evenly, without duplicates and sorted by lock ID.
struct EvenKeys: Sendable {
  let locks: [LockID]
  let shardKeys: [ShardKey]
  let indexes: [LockID: Int]

  init(_ names: [String], prefix: String) {
    let unique = Set(names.map(NameKey.init)).map { RingKey($0.name, prefix: prefix) }
      .sorted { $0.lock < $1.lock }
    locks = unique.map(\.lock)
    shardKeys = unique.map { ShardKey($0.name) }
    indexes = Dictionary(zip(locks, locks.indices)) { first, _ in first }
  }
}
