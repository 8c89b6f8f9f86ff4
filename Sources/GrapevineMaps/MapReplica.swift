package import GrapevineCore

/// One member's copy of a shared map, as a state machine over the members' keys.
///
/// It has no task, clock or mutex. The driver passes it all changes of the map's keys (`+Reading`),
/// and makes the changes that it returns to the node's own keys (`+Duties`). Those take effect when
/// the driver passes them back.
package struct MapReplica: Sendable {
  /// What a member publishes of the map.
  struct Source: Sendable {
    let id: MemberID
    let isSelf: Bool
    var isLive: Bool = false
    var isLeaving: Bool = false
    var presence: Presence?
    var loadingSince: Instant?
    /// The records with a key of their own; empty unless the member is live.
    var records: [NameKey: MapRecord] = [:]
    var checkpoint: Checkpoint?
  }

  /// Identifies a snapshot that a member has published in pages.
  struct Checkpoint: Sendable, Equatable {
    let clock: UInt64
    let checksum: [UInt8]
    let pageCount: Int
  }

  package let rules: MapRules
  package internal(set) var content: MapContent
  /// Whether the member has all that the others had when it began.
  package internal(set) var isLoaded: Bool = false
  var clock: MapClock = MapClock()
  var sources: [NameKey: Source] = [:]
  /// The size of all sources' single records.
  var publishedSize: Int = 0
  /// The latest checkpoint, and whether it has all deletions that this member knows of.
  var latest: (checkpoint: Checkpoint, isCurrent: Bool)?
  var duties: Duties = Duties()
  /// The earliest ``Presence/origin`` of any member.
  var origin: UInt64 = .max
  /// The start of the map's clock, if this member turns out to be the first.
  let wallClock: (microseconds: UInt64, at: Instant)

  /// Creates the replica of a node that has its cluster's keys.
  package init(_ rules: MapRules, wallMicroseconds: UInt64, now: Instant) {
    (self.rules, content, wallClock) = (rules, MapContent(rules), (wallMicroseconds, now))
  }

  package var memberNames: [String] { sources.map(\.key.name).sorted() }

  /// Whether another live member has loaded the map, and stays.
  package var hasPeer: Bool {
    sources.contains { !$1.isSelf && $1.isLive && !$1.isLeaving && $1.presence != nil }
  }

  /// Returns the keys whose values have changed since the last call, in any order.
  package mutating func takeChangedKeys() -> Set<NameKey> {
    exchange(&content.changedKeys, with: [])
  }
}

// MARK: The program's calls

extension MapReplica {
  /// Returns the change that sets a key, or deletes it if `value` is nil.
  package mutating func write(_ value: [UInt8]?, to key: String, now: Instant)
    throws(MapRefusal) -> Change
  {
    let (name, size) = (NameKey(name: key), value?.count ?? 0)
    let (record, old) = (MapRecord(stamp: clock.nextStamp(now: now), value: value), content[name])
    guard key.utf8.count <= rules.keySizeLimit else {
      throw MapRefusal("the key has \(key.utf8.count) bytes: at most \(rules.keySizeLimit) fit")
    }
    guard size <= rules.valueSizeLimit else {
      throw MapRefusal("the value has \(size) bytes: at most \(rules.valueSizeLimit) fit")
    }
    guard value == nil || old?.value != nil || content.liveCount < rules.entryLimit else {
      throw MapRefusal(
        "the map “\(rules.name)” is at its limit of \(rules.entryLimit) entries: "
          + "delete some, or raise entryLimit"
      )
    }
    let growth = record.size(under: name) - (old?.size(under: name) ?? 0)
    guard growth <= 0 || content.size + growth <= rules.sizeLimit else {
      throw MapRefusal(
        "the map “\(rules.name)” is at its limit of \(rules.sizeLimit) bytes, "
          + "with \(content.liveCount) entries and \(content.tombstoneCount) recent deletes"
      )
    }
    return .set(key: rules.key(.record, key), value: record.bytes)
  }

  package mutating func snapshot(now: Instant) -> MapSnapshot {
    snapshot(horizon: content.horizon, now: now)
  }

  /// Returns the changes that merge a stored snapshot into the map.
  package mutating func merge(_ bytes: [UInt8], now: Instant) throws(MapRefusal) -> [Change] {
    let snapshot = try MapSnapshot(bytes)
    guard snapshot.name.hasSameBytes(as: rules.name) else {
      throw MapRefusal("the snapshot belongs to the map “\(snapshot.name)”")
    }
    let isEarlier = snapshot.clock < origin
    guard !isEarlier || !snapshot.records.contains(where: { mayBeDeleted($0, $1, now: now) }) else {
      throw MapRefusal(
        "the map was started without this snapshot, and has forgotten which keys it has deleted "
          + "since: stop all its members and merge first, or do without the snapshot"
      )
    }
    var merged = self
    merged.clock.raise(to: snapshot.clock, now: now)
    merged.content.merge(snapshot, now: now)
    merged.expire(now: now)
    guard merged.content.liveCount <= max(rules.entryLimit, content.liveCount),
      merged.content.size <= max(rules.sizeLimit, content.size)
    else {
      throw MapRefusal(
        "with the snapshot, the map would exceed \(rules.entryLimit) entries "
          + "or \(rules.sizeLimit) bytes"
      )
    }
    let checkpoint = merged.publishCheckpoint(horizon: merged.content.horizon, now: now)
    guard isEarlier, var presence = own?.presence else { return checkpoint }
    presence.origin = 0
    return checkpoint + [.set(key: rules.key(.presence), value: presence.bytes)]
  }

  /// Returns whether only the horizon speaks against a record's value.
  private func mayBeDeleted(_ key: NameKey, _ record: MapRecord, now: Instant) -> Bool {
    guard record.value != nil, content[key] == nil, record.stamp <= content.horizon else {
      return false
    }
    let age = clock.time(at: now) - min(record.stamp, clock.time(at: now))
    return age < rules.lifetime?.wholeMicroseconds ?? .max
  }

  /// Returns a snapshot without the tombstones up to `horizon`, if that is a new one.
  mutating func snapshot(horizon: UInt64, now: Instant) -> MapSnapshot {
    let isCompaction = horizon > content.horizon
    let records = content.sorted.filter { !isCompaction || $1.value != nil || $1.stamp > horizon }
    let stamp = clock.nextStamp(now: now)
    return MapSnapshot(name: rules.name, clock: stamp, horizon: horizon, records: records)
  }

  mutating func expire(now: Instant) {
    guard isLoaded, let lifetime = rules.lifetime?.wholeMicroseconds,
      case let time = clock.time(at: now), time >= lifetime
    else { return }
    content.expire(upTo: time - lifetime, now: now)
  }
}
