/// Remembers expired and replaced members, so that stale gossip cannot bring them back.
///
/// Each tombstone is kept for `lifetime`. Beyond `limit` tombstones, the oldest is
/// evicted first.
package struct MemberTombstones: Sendable {
  package struct Tombstone: Sendable, Hashable {
    package var id: MemberID
    package var key: MemberKey
    package var status: MemberStatus
    package var endpoint: Endpoint
    package var departedAt: PastInstant
    package var createdAt: Instant
    /// Whether a later instance replaced the member; if so, no higher incarnation lets it rejoin.
    package var isReplaced: Bool
    /// When the tombstone was last sent to a peer.
    package var lastSentAt: Instant?

    /// Returns the milliseconds since the member went down or left.
    package func departureAge(now: Instant) -> UInt64 { now.since(departedAt).wholeMilliseconds }
  }

  private let limit: Int
  private let lifetime: TimeAmount
  private var tombstones: [MemberKey: Tombstone] = [:]
  /// The tombstones' keys and creation times, oldest first.
  ///
  /// An element is stale, and is skipped, if `tombstones` has no tombstone with that key and time.
  private var order: [(key: MemberKey, since: Instant)] = []
  /// The addresses of expired members that may still be running, which can outlast an eviction.
  package var lost: LostMembers
  /// When the youngest of the dropped tombstones was created.
  private(set) var droppedUpTo: Instant?

  package init(limit: Int, lifetime: Duration) {
    self.limit = limit
    self.lifetime = TimeAmount(lifetime)
    lost = LostMembers(limit: limit, lifetime: self.lifetime)
  }

  package var count: Int { tombstones.count }

  package func find(_ key: MemberKey) -> Tombstone? { tombstones[key] }

  func contains(at endpoint: Endpoint) -> Bool {
    tombstones.contains { $0.value.endpoint == endpoint }
  }

  package mutating func add(_ record: MemberRecord, isReplaced: Bool, now: Instant) {
    var status = record.status
    // Mark a replaced instance as down even if some nodes still list it as alive: the later
    // instance proves that it has ended.
    if isReplaced {
      status.merge(MemberStatus(incarnation: status.incarnation, state: .down))
    }
    tombstones[record.key] = Tombstone(
      id: record.id,
      key: record.key,
      status: status,
      endpoint: record.endpoint,
      departedAt: record.isLive ? PastInstant(now) : record.departedAt,
      createdAt: now,
      isReplaced: isReplaced
    )
    order.append((record.key, now))
    expire(now: now)
    if order.count > 2 * limit + 16 {
      order.removeAll { tombstones[$0.key]?.createdAt != $0.since }
    }
  }

  /// Returns whether a tombstone may be sent now, and if so updates its `lastSentAt`.
  ///
  /// Each tombstone is sent at most once per second.
  package mutating func allowSend(_ key: MemberKey, now: Instant) -> Bool {
    guard let tombstone = tombstones[key] else { return false }
    if let lastSentAt = tombstone.lastSentAt, now.since(lastSentAt) < Self.sendInterval {
      return false
    }
    tombstones[key]?.lastSentAt = now
    return true
  }

  package static let sendInterval = TimeAmount.seconds(1)

  /// Appends a section with the status from a member's tombstone.
  package func write(_ key: MemberKey, to bytes: inout [UInt8], now: Instant) {
    guard let tombstone = tombstones[key] else { return }
    let head = Section.begin(key, in: &bytes)
    let age = tombstone.departureAge(now: now)
    Section.write(
      Section.StatusClaim(status: tombstone.status, age: age, endpoint: tombstone.endpoint),
      to: &bytes
    )
    Section.end(head, in: &bytes)
  }

  package mutating func remove(_ key: MemberKey) {
    if !tombstones.isEmpty { tombstones[key] = nil }
  }

  /// Removes the tombstones that have reached their lifetime, and the oldest ones beyond the limit.
  package mutating func expire(now: Instant) {
    var removedCount = 0
    for (key, since) in order {
      guard tombstones.count > limit || now.since(since) >= lifetime else { break }
      if tombstones[key]?.createdAt == since { (tombstones[key], droppedUpTo) = (nil, since) }
      removedCount += 1
    }
    guard removedCount > 0 else { return }
    order.removeFirst(removedCount)
    order.releaseSpareCapacity()
    tombstones.releaseSpareCapacity()
  }
}
