package import GrapevineCore

/// The greatest record of each key that a member has seen, and whether some member publishes it.
package struct MapContent: Sendable {
  struct Slot: Sendable {
    let record: MapRecord
    /// The number of live members that publish the record in a key of its own.
    var publisherCount: Int = 0
    var isInCheckpoint: Bool = false
  }

  private struct Expiry: Comparable, Sendable {
    let stamp: UInt64
    let key: NameKey

    static func < (first: Self, second: Self) -> Bool { first.stamp < second.stamp }
  }

  private(set) var slots: [NameKey: Slot] = [:]
  /// A key without a record counts as deleted at this time, because its tombstone may be gone.
  package private(set) var horizon: UInt64 = 0
  package private(set) var liveCount: Int = 0
  package private(set) var size: Int = 0
  /// The records that no live member publishes, each with the time since when.
  private(set) var orphans: [NameKey: Instant] = [:]
  /// The keys whose values have changed since the driver last took them.
  var changedKeys: Set<NameKey> = []
  /// The entries by age, among outdated ones; nil if the map has no lifetime.
  private var expiries: Heap<Expiry>?
  private let sizeLimit: Int

  init(_ rules: MapRules) {
    expiries = rules.lifetime == nil ? nil : Heap()
    sizeLimit = 4 * rules.sizeLimit
  }

  package var tombstoneCount: Int { slots.count - liveCount }
  var oldestStamp: UInt64? { expiries?.min?.stamp }

  package subscript(key: NameKey) -> MapRecord? { slots[key]?.record }

  package var sorted: [(key: NameKey, record: MapRecord)] {
    slots.map { ($0.key, $0.value.record) }
      .sorted { $0.key.name.compareBytes(with: $1.key.name) < 0 }
  }
}

extension MapContent {
  /// Keeps a record if it beats the key's own, and returns false if the horizon has beaten it.
  @discardableResult
  mutating func merge(_ record: MapRecord, of key: NameKey, now: Instant) -> Bool {
    let old = self[key]
    guard old != nil || record.stamp > horizon || Mutation.mapForgetsHorizon.isEnabled else {
      return false
    }
    let growth = record.size(under: key) - (old?.size(under: key) ?? 0)
    if old.map({ $0 < record }) ?? true, growth <= 0 || size + growth <= sizeLimit {
      store(record, of: key, now: now)
    }
    return true
  }

  /// Merges a snapshot, and returns which side knew of deletions that only its horizon shows.
  @discardableResult
  mutating func merge(_ snapshot: MapSnapshot, now: Instant) -> (own: Bool, other: Bool) {
    var wasAhead = (own: horizon > snapshot.horizon, other: snapshot.horizon > horizon)
    for (key, record) in snapshot.records where !merge(record, of: key, now: now) {
      wasAhead.own = true
    }
    horizon = max(horizon, snapshot.horizon)
    guard snapshot.horizon > 0 else { return wasAhead }
    let keys = Set(snapshot.records.map(\.key))
    for (key, slot) in slots.filter({ $0.value.record.stamp <= snapshot.horizon })
    where !keys.contains(key) {
      count(slot.record, of: key, -1)
      (slots[key], orphans[key], wasAhead.other) = (nil, nil, true)
    }
    slots.releaseSpareCapacity()
    return wasAhead
  }

  /// Replaces the entries that were written until `stamp` with tombstones.
  mutating func expire(upTo stamp: UInt64, now: Instant) {
    while oldestStamp.map({ $0 <= stamp }) == true, let expiry = expiries?.popMin() {
      guard isCurrent(expiry) else { continue }
      store(MapRecord(stamp: expiry.stamp, value: nil), of: expiry.key, now: now)
    }
  }

  /// Counts a member that has begun or ceased to publish a record.
  mutating func addPublishers(_ count: Int, of record: MapRecord, _ key: NameKey, now: Instant) {
    guard self[key] == record else { return }
    change(key, now: now) { $0.publisherCount = max(0, $0.publisherCount + count) }
  }

  /// Records which of the records are in the latest checkpoint.
  mutating func markCheckpoint(_ checkpoint: MapSnapshot, now: Instant) {
    let records = Dictionary(checkpoint.records) { first, _ in first }
    for key in slots.map(\.key) {
      change(key, now: now) { $0.isInCheckpoint = records[key] == $0.record }
    }
  }

  private mutating func change(_ key: NameKey, now: Instant, _ body: (inout Slot) -> Void) {
    guard let index = slots.index(forKey: key) else { return }
    body(&slots.values[index])
    let isPublished = slots.values[index].isInCheckpoint || slots.values[index].publisherCount > 0
    orphans[key] = isPublished || Mutation.mapSkipsAdoption.isEnabled ? nil : orphans[key] ?? now
    orphans.releaseSpareCapacity()
  }

  private mutating func store(_ record: MapRecord, of key: NameKey, now: Instant) {
    if let old = slots.updateValue(Slot(record: record), forKey: key) {
      count(old.record, of: key, -1)
    }
    count(record, of: key, 1)
    orphans[key] = now
    guard record.value != nil, var heap = expiries.take() else { return }
    heap.insert(Expiry(stamp: record.stamp, key: key))
    if heap.count > 2 * liveCount + 64 { heap.filter(isCurrent) }
    expiries = heap
  }

  private func isCurrent(_ expiry: Expiry) -> Bool {
    self[expiry.key].map { $0.stamp == expiry.stamp && $0.value != nil } ?? false
  }

  private mutating func count(_ record: MapRecord, of key: NameKey, _ factor: Int) {
    size += factor * record.size(under: key)
    guard record.value != nil else { return }
    liveCount += factor
    changedKeys.insert(key)
  }
}
