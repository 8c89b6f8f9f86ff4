import GrapevineCore
import GrapevineHandOver

/// A shard as a caller sees it.
struct ShardID: Hashable, Sendable {
  let topic: NameKey
  let number: Int
  /// The number of shards that the caller expects.
  let count: Int

  var name: String { ShardRequest.name(ofShard: number, in: topic.name) }
  var lock: LockID { LockID(prefix: topic.name, key: name) }
  var order: (Int, Int, String) { (number, count, topic.name) }
}

/// Remembers the holders of shards until the members or their announcements change.
struct ShardRoutes: Sendable {
  private struct Service: Sendable {
    var directory: RingDirectory = RingDirectory()
    var version: UInt64?
    var holdersByShard: [Int: MemberID?] = [:]
    /// The number of shards that a caller last expected, and the fingerprint of such a service.
    var expected: (count: Int, rules: UInt64) = (0, 0)
  }

  /// The most services to remember; one more makes room by forgetting all.
  private static var limit: Int { 256 }

  var version: UInt64 = 0
  private var services: [NameKey: Service] = [:]

  mutating func holder(of shard: ShardID, _ engine: borrowing Engine, now: Instant) -> MemberID? {
    if services.count >= Self.limit, services[shard.topic] == nil { services = [:] }
    let version = version
    return Self.holder(
      of: shard,
      in: &services[shard.topic, default: Service()],
      version,
      engine,
      now
    )
  }

  func hasStayingServer(for shard: ShardID) -> Bool {
    services[shard.topic]?.directory.members.contains { !$0.isLeaving } == true
  }

  /// Explains why the last look-up of a shard has found no holder.
  mutating func vacancyReason(of shard: ShardID) -> String {
    let (topic, count) = (shard.topic.name, shard.count)
    if services[shard.topic]?.expected.count != count {
      let names = (0..<count).map { ShardRequest.name(ofShard: $0, in: topic) }
      let rules = try? RingRules(prefix: topic, sharing: names, majorityOf: nil)
      services[shard.topic]?.expected = (count, rules?.fingerprint ?? 0)
    }
    let vacancy = services[shard.topic].map {
      $0.directory.vacancyReason(of: shard.lock, rules: $0.expected.rules)
    }
    return switch vacancy {
    case .noMembers, nil: "no member holds \(shard.name): serve “\(topic)” with \(count) shards"
    case .otherRules(let member): "the caller has \(count) shards, and \(member) a different number"
    case .noMajority: "no server of “\(topic)” reaches a majority: start more, or check the network"
    case .noLocks:
      "no server of “\(topic)” can get locks yet: they are starting or cut off, "
        + "or their lock store, such as etcd, is down"
    case .declined(let member): "\(member) can't take \(shard.name): see its log"
    case .moving: "\(shard.name) is on its way to a new holder"
    }
  }

  private static func holder(
    of shard: ShardID,
    in service: inout Service,
    _ version: UInt64,
    _ engine: borrowing Engine,
    _ now: Instant
  ) -> MemberID? {
    if service.version != version {
      service.directory.update(engine.snapshot(of: LockScope(prefix: shard.topic.name), now: now))
      (service.version, service.holdersByShard) = (version, [:])
    }
    if let holder = service.holdersByShard[shard.number] { return holder }
    let holder = service.directory.holder(of: shard.lock).map { service.directory.members[$0].id }
    service.holdersByShard[shard.number] = .some(holder)
    return holder
  }
}
