package import GrapevineCore

// Decides what this member publishes besides its own writes.
//
// Every record must be in the keys of a live member, or newcomers would lack it. The members take
// turns at that, the youngest first, since it will probably stay longest.
extension MapReplica {
  struct Duties: Sendable {
    /// Whether a member's status, presence or checkpoint has changed since the last review.
    var hasNewSources: Bool = true
    /// Whether a live member publishes the latest checkpoint.
    var isCheckpointPublished: Bool = false
    /// The number of members whose turn comes before this one's.
    var rank: Int = 0
    var isOldest: Bool = false
    var checkpointSince: Instant = .never
    var greetingSince: Instant = .never
    /// No record has been an orphan for longer.
    var orphansSince: Instant = .never
    /// Repairs wait until then, so that they come in batches; a newcomer doesn't.
    var pausedUntil: Instant = .zero
    var compaction: (horizon: UInt64, secondsLeft: Int, dueAt: Instant)?
  }

  /// When to call ``advance(to:isOutweighed:)`` again, unless a key changes first.
  package var nextDeadline: Instant {
    guard isLoaded else { return .never }
    let expiry = content.oldestStamp.flatMap { stamp in
      rules.lifetime.map { clock.instant(of: stamp).advanced(by: $0) }
    }
    return min(turnAt, duties.compaction?.dueAt ?? .never, expiry ?? .never)
  }

  /// Returns the changes to make in one update; call it after each batch of reads.
  package mutating func advance(to now: Instant, isOutweighed: Bool) -> [Change] {
    let changes = exchange(&duties.hasNewSources, with: false) ? reviewSources(now: now) : []
    expire(now: now)
    guard isLoaded, changes.isEmpty else { return changes }
    let isWasteful = publishedSize > content.size * 3 / 2 + 16_384
    let isOutdated = latest.map { !$0.isCurrent || !duties.isCheckpointPublished } ?? false
    duties.checkpointSince = isWasteful || isOutdated ? min(duties.checkpointSince, now) : .never
    duties.orphansSince = content.orphans.isEmpty ? .never : min(duties.orphansSince, now)
    if let horizon = advanceCompaction(now: now, isOutweighed: isOutweighed) {
      return publishCheckpoint(horizon: horizon, now: now)
    }
    if now >= turnAt { duties.orphansSince = content.orphans.map(\.value).min() ?? .never }
    return now >= turnAt ? takeTurn(now: now) : []
  }

  /// Has the next ``advance(to:isOutweighed:)`` decide again, because the node refused an update.
  package mutating func handleRefusal() { duties.hasNewSources = true }

  /// The time in which one member's checkpoint should reach the others.
  private var turnLength: TimeAmount { 2 * rules.interval + .microseconds(4) * content.size }

  private var turnAt: Instant {
    let wait = duties.rank * turnLength
    let repairAt = min(duties.checkpointSince, duties.orphansSince).advanced(by: wait)
    return min(max(repairAt, duties.pausedUntil), duties.greetingSince.advanced(by: wait))
  }

  var own: Source? { sources.first { $1.isSelf }?.value }

  private var newcomers: [Source] {
    sources.map(\.value).filter { $0.isLive && $0.loadingSince != nil }.sorted { $0.id < $1.id }
  }

  /// Publishes the orphans or a checkpoint, and greets the newcomers.
  private mutating func takeTurn(now: Instant) -> [Change] {
    let hasManyOrphans = content.orphans.count > max(256, content.slots.count / 4)
    var (changes, stamp): ([Change], UInt64) = ([], latest?.checkpoint.clock ?? 0)
    if duties.checkpointSince != .never || hasManyOrphans {
      changes = publishCheckpoint(horizon: content.horizon, now: now)
      stamp = clock.time(at: now)
    } else {
      for key in content.orphans.map(\.key.name).sorted(by: { $0.compareBytes(with: $1) < 0 }) {
        let bytes = content[NameKey(name: key)]?.bytes ?? []
        changes.append(.set(key: rules.key(.record, key), value: bytes))
      }
    }
    if !changes.isEmpty { duties.pausedUntil = now.advanced(by: turnLength.tenth) }
    guard duties.greetingSince != .never else { return changes }
    let greeted = newcomers.map { MemberKey($0.id) }
    let presence = Presence(
      clock: clock.time(at: now),
      checkpoint: stamp,
      origin: origin,
      greeted: greeted
    )
    return changes + [.set(key: rules.key(.presence), value: presence.bytes)]
  }

  mutating func publishCheckpoint(horizon: UInt64, now: Instant) -> [Change] {
    let bytes = snapshot(horizon: horizon, now: now).bytes
    let pages = stride(from: 0, to: bytes.count, by: rules.pageSize).enumerated().map {
      Change.set(key: rules.key(.page, "\($0)"), value: Array(bytes[$1...].prefix(rules.pageSize)))
    }
    return pages + deletePages(from: pages.count)
  }

  private func deletePages(from start: Int) -> [Change] {
    (start..<max(start, own?.checkpoint?.pageCount ?? 0)).map {
      .delete(key: rules.key(.page, "\($0)"))
    }
  }

  /// Returns the new horizon, once the writes before it have had time to arrive.
  ///
  /// The time counts in steps, so that a pause of the process doesn't count. Only the oldest member
  /// compacts, because it knows best who has been cut off.
  private mutating func advanceCompaction(now: Instant, isOutweighed: Bool) -> UInt64? {
    guard duties.isOldest, !isOutweighed, content.tombstoneCount > rules.tombstoneLimit else {
      duties.compaction = nil
      return nil
    }
    guard let (horizon, secondsLeft, dueAt) = duties.compaction else {
      let stamps = content.slots.filter { $1.record.value == nil }.map(\.value.record.stamp)
        .sorted()
      let horizon = stamps[stamps.count - 1 - rules.tombstoneLimit / 2]
      duties.compaction = (horizon, rules.settlingSeconds, now + .seconds(1))
      return nil
    }
    guard now >= dueAt else { return nil }
    duties.compaction = secondsLeft > 1 ? (horizon, secondsLeft - 1, now + .seconds(1)) : nil
    return secondsLeft > 1 ? nil : max(horizon, min(content.horizon, .max - 1) + 1)
  }
}

// MARK: Sources

extension MapReplica {
  private mutating func reviewSources(now: Instant) -> [Change] {
    let live = sources.map(\.value).filter(\.isLive)
    let loaded = live.filter { $0.presence != nil }
    guard let own, own.presence != nil else { return load(among: loaded, now: now) }
    isLoaded = true
    func age(_ source: Source) -> (UInt64, MemberID) { (source.id.generation, source.id) }
    duties.rank = loaded.count {
      $0.isLeaving == own.isLeaving ? age($0) > age(own) : own.isLeaving
    }
    duties.isOldest = !loaded.contains { age($0) < age(own) }
    let greeted = Set(loaded.flatMap { $0.presence?.greeted ?? [] })
    duties.greetingSince =
      newcomers.filter { !greeted.contains(MemberKey($0.id)) }.compactMap(\.loadingSince).min()
      ?? .never
    duties.isCheckpointPublished =
      latest != nil && live.contains { $0.checkpoint == latest?.checkpoint }
    guard duties.isCheckpointPublished else { return [] }
    let covered = own.records.map(\.key).filter { content.slots[$0]?.isInCheckpoint ?? true }
    return covered.map(\.name).sorted { $0.compareBytes(with: $1) < 0 }
      .map { .delete(key: rules.key(.record, $0)) }
      + (own.checkpoint == latest?.checkpoint ? [] : deletePages(from: 0))
  }

  /// Asks for a greeting, and announces the end of the load once that has come.
  private mutating func load(among loaded: [Source], now: Instant) -> [Change] {
    let key = own.map { MemberKey($0.id) }
    let greetings = loaded.compactMap(\.presence).filter {
      $0.greeted.contains { $0 == key } && $0.checkpoint <= latest?.checkpoint.clock ?? 0
    }
    guard loaded.isEmpty || !greetings.isEmpty else {
      return own?.loadingSince == nil ? [.set(key: rules.key(.presence), value: [])] : []
    }
    let wallTime = wallClock.microseconds + now.since(wallClock.at).wholeMicroseconds
    clock.raise(to: greetings.map(\.clock).max() ?? wallTime, now: now)
    let time = clock.time(at: now)
    let presence = Presence(clock: time, checkpoint: 0, origin: min(origin, time), greeted: [])
    return [.set(key: rules.key(.presence), value: presence.bytes)]
  }
}
