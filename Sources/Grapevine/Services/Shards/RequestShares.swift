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
  private var byKey: [ShardRequest.Lane: Int] = [:]

  init(limit: Int, byteLimit: Int) {
    self.limit = limit
    unitSize = max(1, byteLimit / limit)
  }

  /// The units that one key can use on an otherwise idle server.
  var keyLimit: Int { limit / (Self.keyWeight + 2) }

  func units(of request: ShardRequest) -> Int {
    1 + (request.key.utf8.count + request.body.count) / unitSize
  }

  /// Counts a request, or returns false if its key has no capacity left.
  mutating func admit(_ request: ShardRequest, shard: NameKey) -> Bool {
    let used = total + byShard[shard, default: 0] + Self.keyWeight * byKey[request.lane, default: 0]
    guard used < limit else { return false }
    add(units(of: request), request.lane, shard)
    return true
  }

  mutating func release(_ request: ShardRequest, shard: NameKey) {
    add(-units(of: request), request.lane, shard)
  }

  private mutating func add(_ units: Int, _ key: ShardRequest.Lane, _ shard: NameKey) {
    func add(to count: inout Int?) { count = count == -units ? nil : (count ?? 0) + units }
    total += units
    add(to: &byShard[shard])
    add(to: &byKey[key])
  }
}
