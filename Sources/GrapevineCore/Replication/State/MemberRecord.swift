import GrapevineHashing

/// Everything that a node stores about one member.
///
/// Each node may store a record for every other node, so size matters. The fields are ordered so
/// that small fields fill the padding after larger fields.
package struct MemberRecord: Sendable {
  package let id: MemberID
  package let key: MemberKey
  package var state: VersionedState
  /// When the member was declared down or left; meaningless while it is alive.
  package var departedAt: PastInstant
  /// When the last packet from the member arrived, on this node's clock; zero if none has.
  package var heardAt = Instant.zero
  /// The highest version of the member's state that any peer's digest has listed.
  package var announcedVersion: Version = 0
  /// The version of this node's state that the member last confirmed having.
  package var confirmedVersion: Version = 0
  package var endpoint: Endpoint
  /// Whether a `stateRefused` event has been emitted for this member.
  package var hasReportedRefusal = false
  package var status: MemberStatus
  /// Whether the member is down because this node has seen its process end.
  package var hasExited = false
  /// The number of times that the member became live again after being marked as down or left.
  package var flapCount: UInt16 = 0
  /// The round-trip time of the last ping to the member, in microseconds; zero if never measured.
  package var roundTrip: UInt32 = 0

  /// Creates a record; pass `key` if it is already known, to avoid computing it from `id`.
  package init(
    id: MemberID,
    key: MemberKey? = nil,
    endpoint: Endpoint,
    status: MemberStatus,
    departedAt: PastInstant,
    state: VersionedState
  ) {
    self.id = id
    self.key = key ?? MemberKey(id)
    self.endpoint = endpoint
    self.status = status
    self.departedAt = departedAt
    self.state = state
  }

  package var isLive: Bool { status.state == .alive }

  /// The member's contribution to the table's fingerprint, which doesn't depend on `departedAt`.
  package var contribution: UInt64 {
    let progress = state.progress
    return mix64(mix64(key.rawValue, progress.version), mix64(progress.compacted, status.hash))
  }

  package var digestEntry: DigestEntry {
    DigestEntry(key: key, progress: state.progress, statusHash: status.shortHash)
  }

  /// Returns the milliseconds since the member went down or left, or zero while it is alive.
  package func departureAge(now: Instant) -> UInt64 {
    isLive ? 0 : now.since(departedAt).wholeMilliseconds
  }

  package func claim(now: Instant) -> Section.StatusClaim {
    Section.StatusClaim(status: status, age: departureAge(now: now), endpoint: endpoint)
  }
}
