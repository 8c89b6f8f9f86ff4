import GrapevineCore
import GrapevineHandOver
import Testing

/// A ring of one member, and its history.
private struct FollowedRing {
  private let scope = LockScope(prefix: "ring")
  private var engine: Engine
  private(set) var history = RingHistory()
  var now = Instant(nanoseconds: 1)

  init() throws {
    let id = MemberID(name: "a", generation: 1)
    let endpoint = Endpoint(ipv4: 1, port: 1)
    engine = Engine(id: id, endpoint: endpoint, configuration: .init(), seed: 1, now: now)
    try engine.joinRing(scope, announcing: [], now: now)
  }

  var locks: [RingHistory.Lock] { history.locks(including: [], now: now) }

  /// Advances time by a second, and makes the member announce that it holds these locks.
  mutating func hold(_ numbers: Range<UInt64>, name: String = "ring") {
    now = now + .seconds(1)
    let locks = numbers.map { ListedLock(LockID(rawValue: $0), .held) }
    let announcement = RingAnnouncement(.init(rules: 0, isReady: true), locks: locks, name: name)
    engine.announce(.announcement(announcement.encoded(sizeLimit: 1 << 20)), in: scope, now: now)
    history.update(engine.snapshot(of: scope, now: now), of: scope, now: now)
  }
}

struct RingHistoryTests {
  @Test func `a lock has a timestamp only if the history observed its acquisition`() throws {
    var ring = try FollowedRing()
    ring.hold(0..<1)
    ring.hold(0..<2)
    let second = ring.now
    ring.hold(0..<3)
    #expect(ring.locks.map(\.since) == [nil, second, ring.now])
    #expect(ring.locks.allSatisfy { $0.holders == [0] })
  }

  @Test func `a released lock is shown for a minute`() throws {
    var ring = try FollowedRing()
    ring.hold(0..<1)
    ring.hold(0..<0)
    let released = ring.now
    ring.now = released + .seconds(60)
    #expect(ring.locks.map(\.since) == [released] && ring.locks[0].holders.isEmpty)
    ring.now = released + .seconds(61)
    #expect(ring.locks.isEmpty)
  }

  @Test func `released locks are dropped early when there are too many`() throws {
    var ring = try FollowedRing()
    for round in 0..<12 as Range<UInt64> { ring.hold(round * 4_000..<(round + 1) * 4_000) }
    #expect(ring.locks.count { !$0.holders.isEmpty } == 4_000)
    #expect(ring.locks.count <= 2 * (4_000 + 16_384))
  }

  @Test func `an announced ring name is accepted only if it matches the ring's hash`() throws {
    var ring = try FollowedRing()
    ring.hold(0..<1, name: "forged")
    #expect(ring.history.name == nil)
    ring.hold(0..<1)
    #expect(ring.history.name == "ring")
  }
}
