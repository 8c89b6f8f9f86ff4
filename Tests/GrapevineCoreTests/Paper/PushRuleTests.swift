import TestSupport
import GrapevineCore
import Testing

/// Tests the rules for tree push.
///
/// See docs/internals/replication.md#pushes.
@Suite(.computing) struct PushRuleTests {
  /// Creates a converged cluster and then drops all heartbeats, so that only pushes propagate
  /// changes.
  private static func cluster(
    _ count: Int,
    _ configuration: GossipConfiguration = .init()
  ) -> Pump {
    var pump = Pump()
    for index in 0..<count { _ = pump.add("node-\(index)", configuration) }
    for index in 1..<count { _ = pump.join(index, to: 0) }
    pump.run(for: .seconds(6))
    pump.isLost = { $0.kind == .heartbeat }
    pump.forget()
    return pump
  }

  private static func holders(_ pump: Pump, _ key: String, of owner: Int) -> Int {
    pump.engines.count { $0.entry(key, of: "node-\(owner)") != nil }
  }

  private final class Counter {
    var count = 0
  }

  @Test(.slow, arguments: [1, 2, 4])
  func `a change reaches all members immediately, and again through each further lane`(
    redundancy: Int
  ) throws {
    var configuration = GossipConfiguration()
    configuration.pushRedundancy = redundancy
    var pump = Self.cluster(20, configuration)
    let before = pump.now
    try pump.set(7, "key", "value")
    #expect(Self.holders(pump, "key", of: 7) == 20 && pump.now == before)
    #expect(pump.packets(.push).count <= 19 + redundancy - 1)
    pump.run(for: .milliseconds(26))
    for index in 0..<20 where index != 7 {
      #expect(pump.engines[index].metrics.pushHopsLast == 1)
      // One more packet is the hint.
      #expect(pump.packets(.push).count { $0.to == index } == redundancy + 1)
    }
  }

  @Test(.slow) func `a change reaches all members even if one first-hop packet is lost`() throws {
    var pump = Self.cluster(20)
    try pump.set(7, "probe", "value")
    let first = pump.packets(.push).filter { $0.from == 7 }.count
    for lost in 0..<first {
      pump.forget()
      pump.run(for: .seconds(1))
      let counter = Counter()
      pump.isLost = { packet in
        guard packet.kind == .push, packet.from == 7 else { return packet.kind == .heartbeat }
        counter.count += 1
        return counter.count == lost + 1
      }
      try pump.set(7, "key-\(lost)", "value")
      pump.run(for: .milliseconds(21))
      let count = Self.holders(pump, "key-\(lost)", of: 7)
      #expect(count == 20, "\(count) hold what packet \(lost) carried")
    }
  }

  @Test func `the first change is pushed immediately, and changes right after it are coalesced`()
    throws
  {
    var pump = Self.cluster(5)
    try pump.set(0, "a", "1")
    #expect(Self.holders(pump, "a", of: 0) == 5)
    for (index, key) in ["b", "c", "d"].enumerated() {
      pump.run(for: .milliseconds(index == 0 ? 3 : 2))
      try pump.set(0, key, "1")
    }
    #expect(Self.holders(pump, "b", of: 0) == 1)
    pump.run(for: .milliseconds(2))
    #expect(Self.holders(pump, "b", of: 0) == 1 && pump.engines[0].metrics.pushesOut >= 1)
    let pushes = pump.engines[0].metrics.pushesOut
    pump.run(for: .milliseconds(1))
    for key in ["b", "c", "d"] { #expect(Self.holders(pump, key, of: 0) == 5) }
    #expect(pump.engines[0].metrics.pushesOut == pushes + 2)
  }

  @Test(arguments: [1, 20])
  func `changes beyond a burst of pushLimit share the pushes of two collectors`(limit: Int) throws {
    Mutation.enableFromEnvironment()
    var configuration = GossipConfiguration()
    configuration.pushPause = .zero
    configuration.pushLimit = limit
    var pump = Self.cluster(4, configuration)
    pump.run(for: .seconds(5))
    for index in 0...limit {
      try pump.set(0, "key-\(index)", "1")
      #expect(Self.holders(pump, "key-\(index)", of: 0) == 4)
    }
    pump.forget()
    for index in 0..<5 { try pump.set(0, "shared-\(index)", "1") }
    #expect(Self.holders(pump, "shared-0", of: 0) <= 3)
    pump.run(for: .milliseconds(20))
    // Each lane has five submissions and a push to three members, and each node sends a hint.
    #expect(pump.packets(.push).count <= 2 * (5 + 3) + 4)
    #expect(Self.holders(pump, "shared-4", of: 0) == 4)
    pump.run(for: .seconds(5))
    for key in ["again", "once-more"].prefix(limit) { try pump.set(0, key, "1") }
    #expect(Self.holders(pump, "again", of: 0) == 4)
  }

  @Test func `changes around the size of a packet arrive at once, and no packet is too large`()
    throws
  {
    var pump = Self.cluster(4)
    for size in 1_112..<1_212 {
      pump.run(for: .milliseconds(400))
      try pump.set(0, "k", String(repeating: "v", count: size))
      #expect(pump.engines.allSatisfy { $0.entry("k", of: "node-0")?.value.count == size })
    }
    #expect(pump.largestDatagram <= 1_232)
  }

  @Test func `with push turned off, heartbeats and pulls replicate everything`() throws {
    var configuration = GossipConfiguration()
    configuration.push = .off
    var pump = Self.cluster(8, configuration)
    try pump.set(0, "key", "value")
    #expect(Self.holders(pump, "key", of: 0) == 1)
    pump.isLost = { _ in false }
    pump.run(for: .seconds(2))
    #expect(Self.holders(pump, "key", of: 0) == 8)
    pump.leave(3)
    pump.run(for: .seconds(2))
    #expect(pump.engines[0].member(named: "node-3", now: pump.now)?.hasLeft == true)
    #expect(pump.engines.allSatisfy { $0.metrics.pushPacketsOut == 0 && $0.metrics.pushesOut == 0 })
  }

  @Test func `leaves and joins are pushed`() {
    var pump = Self.cluster(12)
    pump.leave(5)
    for (index, engine) in pump.engines.enumerated() where index != 5 {
      #expect(engine.member(named: "node-5", now: pump.now)?.hasLeft == true)
    }
    // Until the rate limit recovers, a push uses only one tree, which may pass through the new
    // member.
    pump.run(for: .seconds(2))
    let late = pump.add("late")
    _ = pump.join(late, to: 0)
    for (index, engine) in pump.engines.enumerated() where index != 5 && index != late {
      #expect(engine.member(named: "late", now: pump.now)?.isLive == true, "\(index)")
    }
  }

  @Test func `a single joining node pushes nothing, and its seed announces it`() {
    var pump = Self.cluster(12)
    let late = pump.add("late")
    _ = pump.join(late, to: 0)
    pump.run(for: .seconds(1))
    #expect(pump.engines[late].memberCount == 13)
    #expect(pump.engines[late].metrics.pushesOut == 0)
    #expect(pump.engines[0].metrics.pushesOut > 0)
  }

  @Test func `deletions and key expirations are pushed`() throws {
    var pump = Self.cluster(8)
    try pump.set(0, "key", "value")
    pump.run(for: .milliseconds(100))
    _ = try pump.engines[0].update([.delete(key: "key")], now: pump.now)
    pump.settle()
    #expect(Self.holders(pump, "key", of: 0) == 0)
    pump.run(for: .milliseconds(100))
    let change = Change.set(key: "lease", value: [1], timeToLive: .milliseconds(50))
    _ = try pump.engines[0].update([change], now: pump.now)
    pump.settle()
    #expect(Self.holders(pump, "lease", of: 0) == 8)
    pump.run(for: .milliseconds(50))
    #expect(Self.holders(pump, "lease", of: 0) == 0)
  }
}

/// Tests how a node applies and forwards incoming pushes.
struct ForwardingTests {
  private static func push(_ hops: UInt8, _ sections: [UInt8]) -> [UInt8] {
    var bytes: [UInt8] = []
    PushHeader(hops: hops, arc: Arc(lower: .lowest, upper: .highest)).write(to: &bytes)
    return bytes + sections
  }

  private static func state(
    _ base: Version,
    _ end: Version,
    of key: MemberKey
  ) -> [UInt8] {
    let entry = Samples.entry("key-\(end)", "value", at: end)
    return HandMadeSection(base: base, end: end, entries: [entry]).bytes(key)
  }

  @Test func `a gap in a push soon triggers a pull, only once for duplicates`() throws {
    var stage = Stage(3)
    let section = Self.state(5, 6, of: stage.key(2))
    stage.send(1, .push, Self.push(1, section))
    stage.run(for: .milliseconds(6))
    let digests = stage.packets(.digest)
    #expect(digests.count == 1 && digests.first?.member == 1)
    stage.send(1, .push, Self.push(1, section))
    stage.send(0, .push, Self.push(2, section))
    #expect(stage.packets(.digest).count == 1 && stage.engine.metrics.pullsOut == 1)
    let bytes = try #require(digests.first).bytes
    var reader = WireReader(PacketHeader.size..<bytes.count)
    let range = try DigestRange.read(bytes.span, &reader)
    #expect(range.body == .wanted(count: 2))
    #expect(try DigestEntry.read(bytes.span, &reader).key == .lowest)
    let wanted = try DigestEntry.read(bytes.span, &reader)
    #expect(wanted.key == stage.key(2) && wanted.progress == .none)
    // A pull without an answer is repeated, and then the gap is left to heartbeats.
    stage.run(for: .seconds(3))
    #expect(stage.engine.metrics.pullsOut == Gaps.attemptLimit)
  }

  @Test func `a push about an unknown member triggers a pull`() {
    var stage = Stage(3)
    let unknown = MemberKey(MemberID(name: "unknown", generation: 1))
    stage.send(1, .push, Self.push(1, Self.state(0, 1, of: unknown)))
    stage.run(for: .milliseconds(6))
    #expect(stage.packets(.digest).count == 1 && stage.packets(.digest).first?.member == 1)
  }

  @Test func `a push without a gap is applied and triggers no pull`() {
    var stage = Stage(3)
    stage.send(1, .push, Self.push(1, Self.state(0, 1, of: stage.key(2))))
    #expect(stage.engine.version(of: "member-2") == 1)
    #expect(stage.packets(.digest).isEmpty && stage.engine.metrics.pushesNew == 1)
  }

  @Test func `a push from an unknown sender is applied, but not forwarded`() {
    var stage = Stage(6)
    let stranger = FakePeer()
    let section = Self.state(0, 1, of: stage.key(2))
    let packet = stranger.packet(.push, Self.push(1, section))
    stage.hear(packet)
    #expect(stage.engine.version(of: "member-2") == 1 && stage.packets(.push).isEmpty)
    #expect(stage.engine.metrics.pushPacketsIn == 1)
  }

  @Test func `a push is forwarded unchanged, whether or not its content is new`() {
    var stage = Stage(6)
    var section = Self.state(0, 1, of: stage.key(2))
    // A field that this version does not know.
    let head = Section.begin(stage.key(3), in: &section)
    let field = Section.begin(tag: 77, in: &section)
    section += [1, 2, 3]
    Section.end(field, in: &section)
    Section.end(head, in: &section)
    for round in 1...2 {
      stage.forget()
      stage.send(1, .push, Self.push(3, section))
      let pushes = stage.packets(.push)
      #expect(pushes.count == 6 && Set(pushes.map(\.member)).count == 6, "round \(round)")
      for push in pushes {
        #expect(push.bytes[PacketHeader.size] == 4)
        #expect(Array(push.bytes[(PacketHeader.size + PushHeader.size)...]) == section)
      }
    }
    #expect(stage.engine.metrics.pushesNew == 1)
  }

  @Test(arguments: [1, 16, 64])
  func `a push that has reached the hop limit is not forwarded`(limit: Int) {
    var configuration = Stage.wide
    configuration.pushHopLimit = limit
    var stage = Stage(6, configuration)
    let section = Self.state(0, 1, of: stage.key(2))
    for hops in [limit, limit + 1, 255] {
      stage.send(1, .push, Self.push(UInt8(hops), section))
      #expect(stage.packets(.push).isEmpty)
    }
    #expect(stage.engine.version(of: "member-2") == 1)
    guard limit > 1 else { return }
    stage.send(1, .push, Self.push(UInt8(limit - 1), section))
    #expect(stage.packets(.push).count == 6)
    #expect(stage.packets(.push).allSatisfy { $0.bytes[PacketHeader.size] == UInt8(limit) })
  }

  @Test func `a node with push turned off applies pushes, but does not forward them`() {
    var configuration = Stage.wide
    configuration.push = .off
    var stage = Stage(6, configuration)
    stage.send(1, .push, Self.push(1, Self.state(0, 1, of: stage.key(2))))
    #expect(stage.engine.version(of: "member-2") == 1 && stage.packets(.push).isEmpty)
  }

  @Test(arguments: [16, 40])
  func `only status pushes are rate-limited, not key updates or the node's own refutation`(
    limit: Int
  ) {
    var configuration = Stage.wide
    configuration.membershipPushLimit = limit
    var stage = Stage(6, configuration)
    let status = Stage.section(of: stage.members[2].id, 2, MemberStatus(incarnation: 1))
    for _ in 0..<20 { stage.send(1, .push, Self.push(1, status)) }
    #expect(stage.packets(.push).count == limit)
    // Updates of a member's own keys are not rate-limited.
    stage.send(1, .push, Self.push(1, Self.state(0, 1, of: stage.key(2))))
    #expect(stage.packets(.push).count == limit + 6)
    // Neither is the node's own refutation.
    stage.forget()
    let own = stage.engine.localID
    var body: [UInt8] = []
    Ping(sequence: 5, target: MemberKey(own)).writeHeader(to: &body)
    let head = Section.begin(MemberKey(own), in: &body)
    let claim = Section.StatusClaim(
      status: MemberStatus(state: .down),
      age: 0,
      endpoint: stage.engine.localEndpoint
    )
    Section.write(claim, to: &body)
    Section.end(head, in: &body)
    stage.send(1, .ping, body)
    stage.run(for: .milliseconds(20))
    #expect(Set(stage.packets(.push).map(\.member)).count == 6)
  }
}
