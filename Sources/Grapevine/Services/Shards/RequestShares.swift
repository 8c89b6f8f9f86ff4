import GrapevineCore

/// Limits a server's open requests, so that no key or shard can crowd out the others.
///
/// A shard can use half of the capacity that other shards leave free, and a key a twentieth.
struct RequestShares {
  /// An admitted request.
  struct Ticket {
    fileprivate let lane: ShardRequest.Lane
    fileprivate let shard: NameKey
    fileprivate let units: Int
    /// The weighted requests that were open before it, or nil if the server was idle.
    fileprivate let load: Int?
  }

  /// How often a request counts for its key, besides once each for the server and its shard.
  private static let keyWeight: Int = 18

  private let limit: Int
  /// The number of payload bytes that count as one more request.
  private let unitSize: Int
  private var loadLimit: LoadLimit = LoadLimit()
  private var count: Int = 0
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

  /// Counts a request, or returns nil if its key has no capacity left.
  mutating func admit(_ request: ShardRequest, shard: NameKey, timeout: TimeAmount, now: Instant)
    -> Ticket?
  {
    let load = total + byShard[shard, default: 0] + Self.keyWeight * byKey[request.lane, default: 0]
    let isIdle = count < LoadLimit.idleCount
    // A nested request finishes work that a server has already admitted.
    let isExempt = isIdle || request.depth > 0
    guard load < limit, isExempt || loadLimit.admits(load: load, timeout: timeout, now: now) else {
      return nil
    }
    let ticket = Ticket(
      lane: request.lane,
      shard: shard,
      units: units(of: request),
      load: isIdle ? nil : load
    )
    add(ticket, 1)
    return ticket
  }

  /// Records how long a request's handler has taken.
  mutating func record(_ time: TimeAmount, of timeout: TimeAmount, for ticket: Ticket, now: Instant)
  {
    loadLimit.record(time, of: timeout, load: ticket.load, now: now)
  }

  mutating func release(_ ticket: Ticket) { add(ticket, -1) }

  private mutating func add(_ ticket: Ticket, _ sign: Int) {
    let units = sign * ticket.units
    func add(to count: inout Int?) { count = count == -units ? nil : (count ?? 0) + units }
    count += sign
    total += units
    add(to: &byShard[ticket.shard])
    add(to: &byKey[ticket.lane])
  }
}
