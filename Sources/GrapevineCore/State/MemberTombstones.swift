/// Remembers expired and replaced members, so that stale gossip cannot bring them back.
///
/// Each tombstone is kept for `lifetime` nanoseconds. Beyond `limit` tombstones, the oldest is
/// evicted first.
package struct MemberTombstones: Sendable {
  package struct Tombstone: Sendable, Hashable {
    package var id: MemberID
    package var key: MemberKey
    package var status: MemberStatus
    package var endpoint: Endpoint
    package var verdictSince: PastInstant
    package var since: Instant
    /// Whether a later instance replaced the member, so that no incarnation of it can rejoin.
    package var isReplaced: Bool
    /// When the tombstone was last sent to a peer.
    package var toldAt: Instant?
    /// When to contact the member's address next, in case the member is still running.
    package var contactAt: Instant
    /// The current back-off between contact attempts, in nanoseconds.
    package var contactPause: UInt64

    /// Returns the milliseconds since the member went down or left.
    package func verdictAge(now: Instant) -> UInt64 { now.since(verdictSince) / 1_000_000 }
  }

  private let limit: Int
  private let lifetime: UInt64
  private var tombstones: [MemberKey: Tombstone] = [:]
  /// The tombstones' keys and creation times, oldest first.
  ///
  /// An element is stale, and is skipped, if `tombstones` has no tombstone with that key and time.
  private var order: [(key: MemberKey, since: Instant)] = []

  package init(limit: Int, lifetime: Duration) {
    self.limit = limit
    self.lifetime = lifetime.wholeNanoseconds
  }

  package var count: Int { tombstones.count }

  package func find(_ key: MemberKey) -> Tombstone? { tombstones[key] }

  package mutating func add(_ record: MemberRecord, isReplaced: Bool, now: Instant) {
    var status = record.status
    // A later instance proves that this one has ended, even if some nodes still list it as alive.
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

  /// Returns whether a tombstone may be sent now, and if so records the send.
  ///
  /// Each tombstone is sent at most once per second.
  package mutating func mayTell(_ key: MemberKey, now: Instant) -> Bool {
    guard let tombstone = tombstones[key] else { return false }
    if let toldAt = tombstone.toldAt, now.since(toldAt) < Self.tellingPause { return false }
    tombstones[key]?.toldAt = now
    return true
  }

  package static let tellingPause: UInt64 = 1_000_000_000

  /// Appends a section with the status from a member's tombstone.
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

  /// Returns the address of an expired down member that is due for a contact attempt, if any.
  ///
  /// The back-off doubles after each attempt, up to a day. Jitter keeps nodes from contacting the
  /// address at the same time.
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

  /// Removes the tombstones that have reached their lifetime, and the oldest ones beyond the limit.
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
