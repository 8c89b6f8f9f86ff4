import GrapevineHashing

/// All that a node holds of one member.
///
/// There may be one for every pair of nodes in a cluster, so its size counts: small fields follow
/// those whose last word they share.
package struct MemberRecord: Sendable {
  package let id: MemberID
  package let key: MemberKey
  package var state: VersionedState
  /// When the member was judged down or left; of no meaning while it is alive.
  package var verdictSince: PastInstant
  /// When a packet of the member itself came last, on this node's clock; zero for never.
  package var heardAt = Instant.zero
  /// The highest version of the member's state that someone's digest told.
  package var announced: Version = 0
  /// The version of this node's state that the member said last that it holds.
  package var confirmed: Version = 0
  package var endpoint: Endpoint
  /// Says that a refusal for a limit has been told once.
  package var hasToldRefusal = false
  package var status: MemberStatus
  /// How often the member came up again after it was taken for down, or for having left.
  package var flapCount: UInt16 = 0
  /// Microseconds that a ping of the member and its answer took last; zero for never.
  package var roundTrip: UInt32 = 0

  /// Creates a record; `key` is that of `id`, for callers that have it already.
  package init(
    id: MemberID,
    key: MemberKey? = nil,
    endpoint: Endpoint,
    status: MemberStatus,
    verdictSince: PastInstant,
    state: VersionedState
  ) {
    self.id = id
    self.key = key ?? MemberKey(id)
    self.endpoint = endpoint
    self.status = status
    self.verdictSince = verdictSince
    self.state = state
  }

  package var isLive: Bool { status.verdict == .alive }

  /// What the member adds to the fingerprint of a table; the verdict's age is no part of it.
  package var contribution: UInt64 {
    Self.contribution(of: key, state.progress, statusHash: status.hash)
  }

  @inline(__always)
  static func contribution(of key: MemberKey, _ progress: Progress, statusHash: UInt64) -> UInt64 {
    mix64(mix64(key.rawValue, progress.version), mix64(progress.compacted, statusHash))
  }

  /// Says that it holds nothing but who the member is, and where.
  var isBare: Bool {
    status == MemberStatus() && state.progress == .none && state.horizon == 0 && heardAt == .zero
      && announced == 0 && confirmed == 0 && !hasToldRefusal && flapCount == 0 && roundTrip == 0
  }

  package var digestEntry: DigestEntry {
    DigestEntry(key: key, progress: state.progress, statusHash: status.shortHash)
  }

  /// Milliseconds since the verdict, zero while alive.
  package func verdictAge(now: Instant) -> UInt64 {
    isLive ? 0 : now.since(verdictSince) / 1_000_000
  }

  package func claim(now: Instant) -> Section.Claim {
    Section.Claim(status: status, age: verdictAge(now: now), endpoint: endpoint)
  }
}
