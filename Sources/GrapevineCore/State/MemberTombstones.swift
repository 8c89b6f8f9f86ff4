/// Tombstones of members that have expired or were replaced, so that outdated state from elsewhere
/// brings none back.
///
/// At most `limit` tombstones, oldest out first, each for `lifetime` nanoseconds.
package struct MemberTombstones: Sendable {
  package struct Tombstone: Sendable, Hashable {
    package var id: MemberID
    package var key: MemberKey
    package var status: MemberStatus
    package var endpoint: Endpoint
    package var verdictSince: PastInstant
    package var since: Instant
    /// Says that a later instance took the member's place, so that no incarnation of this one
    /// returns.
    package var isReplaced: Bool
    /// When someone was last told of it.
    package var toldAt: Instant?
    /// When its address is contacted next, in case it lives.
    package var contactAt: Instant
    /// The pause after that, in nanoseconds.
    package var contactPause: UInt64

    /// Milliseconds since the verdict.
    package func verdictAge(now: Instant) -> UInt64 { now.since(verdictSince) / 1_000_000 }
  }

  private let limit: Int
  private let lifetime: UInt64
  private var tombstones: [MemberKey: Tombstone] = [:]
  /// In the order in which they were added; what `tombstones` no longer holds with that time is
  /// passed over.
  private var order: [(key: MemberKey, since: Instant)] = []

  package init(limit: Int, lifetime: Duration) {
    self.limit = limit
    self.lifetime = lifetime.wholeNanoseconds
  }

  package var count: Int { tombstones.count }

  package func find(_ key: MemberKey) -> Tombstone? { tombstones[key] }

  package mutating func add(_ record: MemberRecord, isReplaced: Bool, now: Instant) {
    var status = record.status
    // A later instance proves that this one is over, wherever it still counts as alive.
    if isReplaced {
      status.merge(MemberStatus(incarnation: status.incarnation, verdict: .down))
    }
    tombstones[record.key] = Tombstone(
      id: record.id,
      key: record.key,
      status: status,
      endpoint: record.endpoint,
      verdictSince: record.isLive ? PastInstant(now) : record.verdictSince,
      since: now,
      isReplaced: isReplaced,
      contactAt: now.advanced(by: Self.firstContactPause),
      contactPause: Self.firstContactPause
    )
    order.append((record.key, now))
    expire(now: now)
    if order.count > 2 * limit + 16 { order.removeAll { tombstones[$0.key]?.since != $0.since } }
  }

  /// Says whether a second has passed since someone was told of a tombstone, and notes that now one
  /// is.
  package mutating func mayTell(_ key: MemberKey, now: Instant) -> Bool {
    guard let tombstone = tombstones[key] else { return false }
    if let toldAt = tombstone.toldAt, now.since(toldAt) < Self.tellingPause { return false }
    tombstones[key]?.toldAt = now
    return true
  }

  package static let tellingPause: UInt64 = 1_000_000_000

  /// Appends a section with the status that a tombstone holds.
  package func write(_ key: MemberKey, to bytes: inout [UInt8], now: Instant) {
    guard let tombstone = tombstones[key] else { return }
    let head = Section.begin(key, in: &bytes)
    let age = tombstone.verdictAge(now: now)
    Section.write(
      Section.Claim(status: tombstone.status, age: age, endpoint: tombstone.endpoint),
      to: &bytes
    )
    Section.end(head, in: &bytes)
  }

  /// The address of a member with a tombstone whose turn it is to be contacted, if there is one.
  ///
  /// After each time the pause doubles, up to a day; chance keeps nodes from calling together.
  /// - Complexity: O(tombstones).
  package mutating func nextContact(now: Instant, random: inout Xoshiro256) -> Endpoint? {
    for (key, since) in order {
      guard let tombstone = tombstones[key], tombstone.since == since, tombstone.contactAt <= now,
        !tombstone.isReplaced, tombstone.status.verdict == .down
      else { continue }
      let pause = min(tombstone.contactPause * 2, Self.contactPauseLimit)
      tombstones[key]?.contactPause = pause
      tombstones[key]?.contactAt = now.advanced(by: random.number(in: (pause / 2)...pause))
      return tombstone.endpoint
    }
    return nil
  }

  package static let firstContactPause: UInt64 = 15_000_000_000
  package static let contactPauseLimit: UInt64 = 86_400_000_000_000

  package mutating func remove(_ key: MemberKey) {
    if !tombstones.isEmpty { tombstones[key] = nil }
  }

  /// Forgets the tombstones whose time is over, and the oldest beyond the limit.
  package mutating func expire(now: Instant) {
    var passed = 0
    for (key, since) in order {
      if tombstones[key]?.since == since {
        guard tombstones.count > limit || now.since(since) >= lifetime else { break }
        tombstones[key] = nil
      }
      passed += 1
    }
    order.removeFirst(passed)
  }
}
