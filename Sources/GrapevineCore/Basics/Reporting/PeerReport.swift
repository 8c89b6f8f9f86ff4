/// A node's diagnostics for one peer: connection quality and replication lag.
package struct PeerReport: Sendable, Hashable {
  /// The member's identity.
  package var id: MemberID
  /// The member's address for packets and streams.
  package let address: Endpoint
  /// Whether the node considers the member live: neither left nor down.
  package let isLive: Bool
  /// Whether an observer suspects the member, and the member has not refuted the suspicion.
  package let isAccused: Bool
  /// The member's suspicion level by phi accrual, 0 to 128; nil unless this node observes the
  /// member.
  package let phi: Double?
  /// How many recent heartbeats this node missed; nil unless it observes the member.
  ///
  /// The window is ``GossipConfiguration/arrivalWindow``.
  package let missedHeartbeats: Int?
  /// The time since the last packet from the member; nil if there was none.
  package let silence: Duration?
  /// The round-trip time of the last ping that the member answered; nil if there was none.
  ///
  /// A node pings a member when the member is silent or its reachability is checked. It also pings
  /// a random member occasionally.
  package let roundTrip: Duration?
  /// The version of this node's replica of the member's state.
  package let version: Version
  /// How many newer versions of the member's state exist, as far as this node knows.
  package let versionLag: UInt64
  /// How many versions of this node's own state the member has not confirmed.
  ///
  /// Only heartbeats and digests that the member sends directly to this node confirm versions. Such
  /// packets are rare in a large cluster, so the number stays high for a while after a change has
  /// reached the member.
  package let unconfirmedVersions: UInt64
  /// The bytes of keys and values in the unconfirmed versions.
  package let unconfirmedBytes: Int
  /// The memory that the member's state uses on this node, in bytes.
  package let stateSize: Int
  /// How often the member came back after it was declared down or had left.
  package let flaps: Int
}

/// The number of members that a node knows, itself included, by status.
package struct MemberCounts: Sendable, Hashable {
  /// Live members, including those about to leave.
  package internal(set) var live = 0
  /// Live members that own shard keys, excluding those about to leave.
  package internal(set) var participants = 0
  /// Live members that are about to leave.
  package internal(set) var leaving = 0
  /// Live members that an observer suspects.
  package internal(set) var accused = 0
  /// Members declared down and not expired yet.
  package internal(set) var down = 0
  /// Members that left and have not expired yet.
  package internal(set) var left = 0
  /// The number of member tombstones.
  ///
  /// A tombstone prevents outdated state from bringing back an expired member or a previous
  /// instance.
  package internal(set) var buried = 0
}

/// The amount of state that a node stores.
package struct StateCounts: Sendable, Hashable {
  /// The total number of keys across all members, including this node.
  ///
  /// The count includes a few keys that the library uses internally.
  package internal(set) var entries = 0
  /// Deleted keys that are not compacted yet.
  package internal(set) var tombstones = 0
  /// The memory that all state uses, in bytes, including bookkeeping.
  package internal(set) var size = 0
}

/// A snapshot of an engine's diagnostics.
package struct EngineReport: Sendable {
  package var id: MemberID
  package var endpoint: Endpoint
  package var incarnation: UInt64
  package var version: Version
  package var fingerprint: UInt64
  package var healthMultiplier: Int
  package var members: MemberCounts
  package var state: StateCounts
  package var peers: [PeerReport]
  package var connectivity: Connectivity
  package var locks: LockReport
  package var stalls: [ReplicaStall]
  package var detections: DetectionCounts
  package var livenessConnectionCount: Int
  package var metrics: GossipMetrics
}

/// The part of an ``EngineReport`` about locks.
package struct LockReport: Sendable {
  package var heldCount: Int
  package var majorities: [MajorityStatus]
  /// Whether the node takes no default locks, because it has no lease.
  package var isInMinority: Bool
}
