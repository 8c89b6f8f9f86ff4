/// Divides a sharded service's limit on open requests, so that no key or shard can use all of it.
///
/// A key can use half of the room that the others leave free, and a shard two thirds.
struct RequestShares: Sendable {
  private let limit: Int
  /// The number of payload bytes that count as one more request.
  private let unitSize: Int
  private var total: Int = 0
  private var byShard: [Int]
  private var byKey: [UInt64: Int] = [:]

  init(_ rules: ServerRules) {
    limit = rules.queueLimit.count
    unitSize = max(1, rules.queueLimit.size / limit)
    byShard = Array(repeating: 0, count: rules.shardCount ?? 0)
  }

  func hasRequests(inShard shard: Int) -> Bool { byShard[shard] > 0 }

  func hasRoom(for request: ShardRequest) -> Bool {
    total + (byShard[request.shard] + byKey[Self.key(of: request), default: 0]) / 2 < limit
  }

  mutating func add(_ request: ShardRequest, _ factor: Int) {
    let units = factor * (1 + (request.key.utf8.count + request.body.count) / unitSize)
    func add(to count: inout Int?) { count = count == -units ? nil : (count ?? 0) + units }
    total += units
    byShard[request.shard] += units
    add(to: &byKey[Self.key(of: request)])
  }

  /// Each depth has its own share, so that no request is refused for those that wait for it.
  private static func key(of request: ShardRequest) -> UInt64 {
    request.keyHash &+ UInt64(request.depth)
  }
}
