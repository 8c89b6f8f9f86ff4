import GrapevineSharding
import Testing

@testable import GrapevineCore
@testable import GrapevineHandOver

/// A server whose store grants every key at once, beside another whose announcement is scripted.
private struct Pair {
  let keys: [RingKey] = (0..<8).map { RingKey("k\($0)", prefix: "ring") }
  var handOver: HandOver
  var now: Instant = Instant(nanoseconds: 1)
  var other: RingAnnouncement
  /// Whether the other server is gone, and a third one has its place.
  var isOtherReplaced: Bool = false
  private(set) var held: [LockTicket] = []
  private let scope: LockScope = LockScope(prefix: "ring")
  private var engines: [Engine] = ["a", "b"].map {
    Engine(
      id: MemberID(name: $0, generation: 1),
      endpoint: Endpoint(ipv4: 1, port: 1),
      configuration: GossipConfiguration(),
      seed: 1,
      now: .zero
    )
  }

  /// The other server has loaded within a second, and holds all keys or only its own share.
  init(otherHoldsAll: Bool) throws {
    var rules = try RingRules(prefix: "ring", sharing: keys.map(\.name), majorityOf: nil)
    rules.loadsKeys = true
    let timing = HandOverTiming(drain: nil, GossipConfiguration())
    handOver = HandOver(rules: rules, timing: timing, valueSizeLimit: 999, readyAt: .zero, now: now)
    other = RingAnnouncement(.init(rules: rules.fingerprint, isReady: true), locks: [])
    other.locks = keys.prefix(otherHoldsAll ? 8 : 4).map { ListedLock($0.lock, .held) }.sortedByID()
    other.header.loadSeconds = 1
    try engines[0].joinRing(scope, announcing: handOver.firstAnnouncement(), now: now)
    try engines[1].joinRing(scope, announcing: [], now: now)
    run(for: 0.1)
    handOver.startServing(keys, now: now)
    run(for: 0.1)
  }

  mutating func loadAll() { for ticket in held { handOver.handleLoaded(ticket, now: now) } }

  mutating func beginLeaving() throws { _ = try engines[0].beginLeaving(now: now) }

  mutating func run(for seconds: Double) {
    engines[1].announce(.announcement(other.encoded(sizeLimit: 999)), in: scope, now: now)
    let value = engines[1].snapshot(of: scope, now: now).members[0].announcement
    let member = Member(
      id: isOtherReplaced ? MemberID(name: "c", generation: 1) : engines[1].localID,
      address: engines[1].localEndpoint,
      version: 1,
      hasLeft: false,
      isLeaving: false,
      isDown: false,
      expiry: nil,
      isSelf: false,
      entries: []
    )
    let remote = RingSnapshot.Entries(member: member, announcement: value, changes: nil)
    for _ in 0..<Int(seconds * 10) {
      now = now + .milliseconds(100)
      let members = engines[0].snapshot(of: scope, now: now).members + [remote]
      let snapshot = RingSnapshot(
        members: members,
        acceptsChanges: false,
        clusterSize: 2,
        locksAllowedAt: .zero
      )
      handOver.update(snapshot, now: now)
      handOver.advance(to: now)
      while let action = handOver.nextAction() { perform(action) }
    }
  }

  private mutating func perform(_ action: HandOverAction) {
    switch action {
    case .acquire(let ticket, let key):
      handOver.handleAcquired(ticket, key: key, epoch: 1, now: now)
    case .grant(let ticket, _, _): held.append(ticket)
    case .release(let ticket, _, _): held.removeAll { $0 == ticket }
    case .announce(let value): engines[0].announce(value, in: scope, now: now)
    case .cancelAcquisition, .drain, .revoke, .reportStop, .reportOverrun, .reportDelay,
      .reportStuckLoad:
      break
    }
  }
}

struct LoadTests {
  @Test(arguments: [false, true])
  func `A slow load is given up early only if a former holder was faster`(hasOne: Bool) throws {
    var pair = try Pair(otherHoldsAll: hasOne)
    let first = pair.held
    pair.run(for: 9)
    #expect(pair.held == first && !first.isEmpty)
    pair.run(for: 11)
    #expect(pair.held == (hasOne ? [] : first))
  }

  @Test func `After a crash, a slow load isn't compared with the former holder's`() throws {
    var pair = try Pair(otherHoldsAll: true)
    (pair.isOtherReplaced, pair.other.locks) = (true, [])
    pair.run(for: 1)
    let first = pair.held
    pair.run(for: 60)
    #expect(!first.isEmpty && Set(pair.held).isSuperset(of: first))
  }

  @Test(arguments: [false, true])
  func `A pause ends when another server's loads recover`(fromErrors: Bool) throws {
    var pair = try Pair(otherHoldsAll: true)
    pair.run(for: 11)
    if fromErrors { pair.other.header.loadChanges = 1 }
    pair.run(for: 9)
    #expect(pair.held.isEmpty)
    if fromErrors { pair.other.header.loadChanges = 2 } else { pair.other.header.loadSeconds = 9 }
    pair.run(for: 0.5)
    #expect(pair.held.count == 1)
  }

  @Test func `A move begins with one key, however quick the last loads were`() throws {
    var pair = try Pair(otherHoldsAll: false)
    pair.loadAll()
    // The other server takes this one's keys over, and must then give them back.
    pair.handOver.stopServing(pair.keys, now: pair.now)
    pair.other.locks = pair.keys.map { ListedLock($0.lock, .held) }.sortedByID()
    pair.run(for: 0.5)
    pair.handOver.startServing(pair.keys, now: pair.now)
    pair.run(for: 0.5)
    #expect(pair.held.count == 1)
  }

  @Test(arguments: [false, true])
  func `A stop with a time limit doesn't wait for a slow successor`(isLimited: Bool) throws {
    var pair = try Pair(otherHoldsAll: false)
    pair.loadAll()
    try pair.beginLeaving()
    if isLimited { pair.handOver.limitStop(to: .seconds(8), now: pair.now) }
    pair.run(for: 1.5)
    #expect(pair.held.count == 4)
    pair.run(for: 1)
    #expect(pair.held.isEmpty == isLimited)
  }
}
