/// Tracks when this node's keys with a time to live expire.
struct TimeToLive: Sendable {
  private struct Item: Comparable, Sendable {
    var dueAt: Instant
    var version: Version
    var key: String

    static func < (first: Item, second: Item) -> Bool {
      (first.dueAt, first.version) < (second.dueAt, second.version)
    }

    static func == (first: Item, second: Item) -> Bool {
      first.dueAt == second.dueAt && first.version == second.version
    }
  }

  private var heap = Heap<Item>()
  /// The current expiry time of each key; heap items that don't match it are stale.
  private var dueTimes: [NameKey: Instant] = [:]

  init() {}

  var nextDue: Instant { heap.min?.dueAt ?? .never }

  /// Sets the expiry time of `key`, or clears it if `dueAt` is nil.
  mutating func set(_ key: String, version: Version, dueAt: Instant?) {
    let name = NameKey(name: key)
    guard let dueAt else {
      dueTimes[name] = nil
      return
    }
    dueTimes[name] = dueAt
    heap.insert(Item(dueAt: dueAt, version: version, key: key))
    if heap.count > 2 * dueTimes.count + 64 {
      heap.filter { dueTimes[NameKey(name: $0.key)] == $0.dueAt }
    }
  }

  /// Removes and returns the next key that has expired.
  mutating func popExpired(now: Instant) -> String? {
    while let least = heap.min, least.dueAt <= now {
      _ = heap.popMin()
      let name = NameKey(name: least.key)
      guard dueTimes[name] == least.dueAt else { continue }
      dueTimes[name] = nil
      return least.key
    }
    return nil
  }
}
