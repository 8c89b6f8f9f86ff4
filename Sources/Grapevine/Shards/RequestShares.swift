import GrapevineCore

/// Limits a server's open requests, so that no key or shard can crowd out the others.
///
/// A shard can use half of the capacity that other shards leave free, and a key a twentieth.
struct RequestShares {
  /// How often a request counts for its key, besides once each for the server and its shard.
  private static let keyWeight: Int = 18

  private let limit: Int
  /// The number of payload bytes that count as one more request.
  private let unitSize: Int
  private var total: Int = 0
  private var byShard: [NameKey: Int] = [:]
  private var byKey: [NameKey: Int] = [:]

  init(limit: Int, byteLimit: Int) {
    self.limit = limit
    unitSize = max(1, byteLimit / limit)
  }

  /// Counts a request, or returns false if its key has no capacity left.
  mutating func admit(size: Int, key: NameKey, shard: NameKey) -> Bool {
    let used = total + byShard[shard, default: 0] + Self.keyWeight * byKey[key, default: 0]
    guard used < limit else { return false }
    add(1 + size / unitSize, key, shard)
    return true
  }

  mutating func release(size: Int, key: NameKey, shard: NameKey) {
    add(-1 - size / unitSize, key, shard)
  }

  private mutating func add(_ units: Int, _ key: NameKey, _ shard: NameKey) {
    func add(to count: inout Int?) { count = count == -units ? nil : (count ?? 0) + units }
    total += units
    add(to: &byShard[shard])
    add(to: &byKey[key])
  }
}
