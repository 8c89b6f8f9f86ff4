import GrapevineCore
import GrapevineHandOver
import GrapevineSharding
import Testing

/// Drives the hand-over of a ring's only member, with a store that grants every key immediately.
private struct LoneMember {
  private let scope = LockScope(prefix: "ring")
  private var engine: Engine
  var handOver: HandOver
  var now = Instant(nanoseconds: 1)
  /// The ring as a nonmember would read it from the node's entries.
  private var directory = RingDirectory()
  private(set) var tickets: [String: LockTicket] = [:]
  var announcedSizes: [Int] = []
  private(set) var overruns: [String] = []
  private(set) var delays: [String] = []

  init(
    _ configuration: GossipConfiguration = .init(),
    loadsKeys: Bool = false,
    drain: Duration? = .seconds(3)
  ) throws {
    engine = Engine(
      id: MemberID(name: "a", generation: 1),
      endpoint: Endpoint(ipv4: 1, port: 1),
      configuration: configuration,
      seed: 1,
      now: now
    )
    var rules = try RingRules(prefix: "ring", fallback: HashRing<WeightedMember>(tokensPerNode: 8))
    rules.loadsKeys = loadsKeys
    handOver = HandOver(
      rules: rules,
      timing: HandOverTiming(drain: drain, configuration),
      valueSizeLimit: configuration.valueSizeLimit,
      readyAt: .zero,
      now: now
    )
    try engine.joinRing(scope, announcing: handOver.firstAnnouncement(), now: now)
    run()
  }

  static func key(_ name: String) -> RingKey { RingKey(name, prefix: "ring") }

  mutating func lock(_ names: [String]) {
    for name in names { handOver.setAwaited(true, for: Self.key(name), now: now) }
    run()
  }

  mutating func unlock(_ names: [String]) {
    for name in names { if let ticket = tickets[name] { handOver.release(ticket, now: now) } }
    run()
  }

  mutating func run(for duration: Duration = .milliseconds(200)) {
    let end = now + duration
    while true {
      handOver.update(engine.snapshot(of: scope, now: now), now: now)
      while let action = handOver.nextAction() { perform(action) }
      guard handOver.nextDeadline <= end else { break }
      now = max(now, handOver.nextDeadline)
      handOver.advance(to: now)
      while let action = handOver.nextAction() { perform(action) }
    }
    now = end
    directory.update(engine.snapshot(of: scope, now: now))
  }

  func lists(_ name: String) -> Bool {
    directory.holder(of: Self.key(name).lock) != nil
  }

  private mutating func perform(_ action: HandOverAction) {
    switch action {
    case .acquire(let ticket, let key):
      handOver.handleAcquired(ticket, key: key, epoch: 1, now: now)
    case .grant(let ticket, let key, _): tickets[key] = ticket
    case .release(_, let key, _): tickets[key] = nil
    case .reportOverrun(_, let key): overruns.append(key)
    case .reportDelay(_, let key): delays.append(key)
    case .announce(let value):
      engine.announce(value, in: scope, now: now)
      switch value {
      case .announcement(let bytes), .changes(let bytes): announcedSizes.append(bytes.count)
      }
    case .cancelAcquisition, .drain, .revoke, .reportStop, .reportStuckLoad: break
    }
  }
}

struct HandOverTests {
  private let names = (0..<500).map { "key-\($0)" }

  @Test func `A first load that hangs starts again after five minutes, and then gets ten`() throws {
    var member = try LoneMember(loadsKeys: true)
    member.handOver.startServing([LoneMember.key("a")], now: member.now)
    var attempts: Set<LockTicket?> = []
    let counts = [299, 2, 598, 2].map { seconds in
      member.run(for: .seconds(seconds))
      attempts.insert(member.tickets["a"])
      return attempts.count
    }
    #expect(counts == [1, 2, 2, 3] && !attempts.contains(nil))
  }

  @Test func `an additional key is announced without repeating the other keys`() throws {
    var member = try LoneMember()
    member.lock(names)
    member.announcedSizes = []
    member.lock(["more"])
    #expect(member.announcedSizes == [12] && member.lists("more") && member.lists(names[0]))
  }

  @Test(arguments: [3, 1_000_000], [600, 1 << 20])
  func `the node's entries list its held keys after any sequence of locks and unlocks`(
    entryLimit: Int,
    size: Int
  ) throws {
    var configuration = GossipConfiguration()
    (configuration.entryLimit, configuration.valueSizeLimit) = (entryLimit - 2, size)
    var member = try LoneMember(configuration)
    var random = Xoshiro256(seed: 1)
    let names = names.prefix(120)
    member.lock(Array(names[..<66]))
    for _ in 0..<100 {
      // The same few keys are locked and unlocked, so that announcements repeat.
      let chosen = names.suffix(random.chance(1, outOf: 5) ? 60 : 2)
        .filter { _ in random.chance(1, outOf: 2) }
      if random.chance(1, outOf: 2) { member.lock(chosen) } else { member.unlock(chosen) }
      let (held, listed) = (Set(member.tickets.keys), Set(names.filter(member.lists)))
      let fits = RingAnnouncement.size(listing: held.count) <= size
      #expect(fits ? listed == held : listed.isSubset(of: held) && listed.count > 60)
    }
  }

  @Test func `work that outlasts the drain period is reported once, and blocks its key`() throws {
    var member = try LoneMember()
    let keys = [LoneMember.key("stuck")]
    member.handOver.startServing(keys, now: member.now)
    member.run()
    let ticket = try #require(member.tickets["stuck"])
    let hasBegun = member.handOver.beginWork(ticket)
    member.handOver.stopServing(keys, now: member.now)
    member.handOver.startServing(keys, now: member.now)
    member.run(for: .milliseconds(2_999))
    #expect(hasBegun && member.tickets["stuck"] == ticket && member.overruns.isEmpty)
    member.run(for: .seconds(60))
    #expect(member.tickets.isEmpty && member.overruns == ["stuck"])
    member.handOver.endWork(ticket, now: member.now)
    member.run()
    #expect(member.tickets["stuck"].map { $0 != ticket } == true)
  }

  @Test(arguments: [false, true])
  func `without a drain period, work keeps its key and is reported once`(isBare: Bool) throws {
    var member = try LoneMember(drain: nil)
    member.lock(["slow"])
    let ticket = try #require(member.tickets["slow"])
    if !isBare {
      #expect(member.handOver.beginWork(ticket) == true)
      member.handOver.setPinned(false, ticket, now: member.now)
    }
    member.handOver.drain(ticket, now: member.now)
    member.run(for: .milliseconds(9_999))
    #expect(member.delays.isEmpty)
    member.run(for: .seconds(86_400))
    #expect(member.lists("slow") && member.delays == ["slow"] && member.overruns.isEmpty)
    if isBare {
      member.handOver.setPinned(false, ticket, now: member.now)
    } else {
      member.handOver.endWork(ticket, now: member.now)
    }
    member.run()
    #expect(member.tickets.isEmpty)
  }

  @Test func `a load that ignores its cancellation keeps its key for only 10 s`() throws {
    var member = try LoneMember(loadsKeys: true, drain: nil)
    member.handOver.startServing([LoneMember.key("a")], now: member.now)
    member.run()
    #expect(member.handOver.beginWork(try #require(member.tickets["a"])) == true)
    member.handOver.stopServing([LoneMember.key("a")], now: member.now)
    member.run(for: .seconds(10))
    #expect(member.tickets.isEmpty)
  }

  @Test func `an idle member has no deadline`() throws {
    var member = try LoneMember()
    member.handOver.startServing(names.map(LoneMember.key), now: member.now)
    member.run(for: .seconds(10))
    #expect(member.tickets.count == names.count && member.handOver.nextDeadline == .never)
  }
}
