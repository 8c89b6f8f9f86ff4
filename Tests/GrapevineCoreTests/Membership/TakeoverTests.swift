import TestSupport
import GrapevineCore
import Testing

/// Tests a new node that uses a live member's name: the member keeps it if it answers.
@Suite(.computing) struct TakeoverTests {
  /// A cluster of `a`, `b`, `c` and `name`, the last of which has a lock.
  private func cluster() -> (pump: Pump, holder: Int) {
    var pump = Pump()
    for name in ["a", "b", "c"] { _ = pump.add(name) }
    let holder = pump.add("name", generation: 5)
    for index in 1...3 { _ = pump.join(index, to: 0) }
    pump.run(for: .seconds(5))
    pump.engines[holder].claimInTestRing(Self.lock, now: pump.now)
    pump.run(for: .seconds(1))
    return (pump, holder)
  }

  private static let lock = LockID(prefix: "jobs", key: "backup")

  /// Joins, and returns the outcome and the time it took.
  private func join(
    _ pump: inout Pump,
    _ newcomer: Int,
    to other: Int
  ) -> (outcome: JoinOutcome?, after: Duration) {
    let ticket = pump.join(newcomer, to: other)
    let start = pump.now
    func outcome() -> JoinOutcome? {
      for case .joinFinished(ticket, let outcome) in pump.events[newcomer] { return outcome }
      return nil
    }
    while outcome() == nil, pump.now < start + .seconds(9) { pump.run(for: .milliseconds(10)) }
    return (outcome(), Duration(pump.now.since(start)))
  }

  @Test(arguments: [3, 5, 9] as [UInt64], [0, 3])
  func `a member that answers keeps its name and its locks`(
    generation: UInt64,
    seed: Int
  ) {
    var (pump, holder) = cluster()
    let newcomer = pump.add("name", generation: generation)
    let (outcome, _) = join(&pump, newcomer, to: seed)
    let id = MemberID(name: "name", generation: 5)
    let address = pump.engines[holder].localEndpoint
    #expect(outcome == .failed(.nameTaken(by: id, at: address)))
    pump.run(for: .seconds(10))
    #expect(pump.engines[newcomer].isSuperseded)
    #expect(pump.engines[holder].localID == id)
    #expect(pump.engines[holder].lockEpoch(of: Self.lock) != nil)
    for index in 0...2 {
      #expect(pump.engines[index].member(named: "name", now: pump.now)?.id == id)
      #expect(
        !pump.events[index].contains { if case .member(.replaced) = $0 { true } else { false } }
      )
    }
  }

  /// A node that had the holder's generation itself has a member tombstone for it, and never
  /// requests that member.
  @Test(.slow, arguments: [false, true])
  func `a new node that only sends packets finds out that its name is taken`(wasTwin: Bool) throws {
    var (pump, holder) = cluster()
    let newcomer = pump.add("name", generation: wasTwin ? 5 : 6)
    if wasTwin {
      let left = Stage.section(of: pump.engines[holder].localID, 0, MemberStatus(state: .left))
      let packet = FakePeer().packet(.delta, [0] + left)
      pump.engines[newcomer].hear(packet, from: FakePeer.endpoint, now: pump.now)
    }
    #expect(pump.engines[newcomer].localID.generation == 6)
    pump.engines[newcomer].addSeeds([pump.engines[0].localEndpoint], now: pump.now)
    for count in 0..<100 {
      for writer in 0...2 { try pump.set(writer, "count", "\(count)") }
      pump.run(for: .milliseconds(200))
    }
    #expect(pump.engines[newcomer].isSuperseded)
    #expect(pump.engines[holder].lockEpoch(of: Self.lock) != nil)
  }

  @Test(arguments: [false, true])
  func `a duplicate that peers mistook for the name's holder does not take over the name`(
    meetsHolder: Bool
  ) throws {
    var (pump, holder) = cluster()
    try pump.set(holder, "key", "value")
    let twin = pump.add("name", generation: 5)
    pump.run(for: .seconds(3))
    // The duplicate learns of one member, whose digests then list the holder's version.
    let section = FakePeer.section(of: pump.engines[0].localID, at: pump.engines[0].localEndpoint)
    let packet = FakePeer().packet(.delta, [0] + section)
    pump.engines[twin].hear(packet, from: FakePeer.endpoint, now: pump.now)
    // A ping would reveal the holder's address.
    pump.isLost = { $0.to == twin && $0.kind == .ping }
    for _ in 0..<2_000 where pump.engines[twin].localID.generation == 5 {
      pump.run(for: .milliseconds(10))
    }
    if meetsHolder {
      pump.engines[twin].addSeeds([pump.engines[holder].localEndpoint], now: pump.now)
    }
    pump.run(for: .seconds(20))
    #expect(pump.engines[twin].isSuperseded && pump.engines[twin].localID.generation == 6)
    #expect(pump.engines[holder].lockEpoch(of: Self.lock) != nil)
  }

  @Test func `an established member keeps its name when a duplicate has a higher version`() {
    var (pump, holder) = cluster()
    let twin = pump.add("name", generation: 5)
    func tell(_ engine: Int, _ section: [UInt8]) {
      let packet = FakePeer().packet(.delta, [0] + section)
      pump.engines[engine].hear(packet, from: FakePeer.endpoint, now: pump.now)
    }
    var foreign: [UInt8] = []
    let head = Section.begin(pump.engines[holder].ownKey, in: &foreign)
    let state = Section.beginState(
      isSnapshot: false,
      compacted: 0,
      base: 0,
      end: 9,
      horizon: 9,
      in: &foreign
    )
    Section.end(state, in: &foreign)
    Section.end(head, in: &foreign)
    tell(holder, foreign)
    let raised = pump.engines[holder]
    #expect(raised.localID.generation == 6)
    // The holder is asked before any member has confirmed its new instance.
    pump.carriesDatagrams = false
    tell(twin, FakePeer.section(of: raised.localID, at: raised.localEndpoint))
    pump.settle()
    #expect(pump.engines[holder].isActive && pump.engines[twin].isSuperseded)
  }

  @Test func `a member that has left gives up its name even before peers learn of the leave`() {
    var (pump, holder) = cluster()
    pump.isLost = { $0.from == holder && $0.kind != .ack }
    pump.isStreamLost = { from, _ in from == holder }
    pump.leave(holder)
    let next = pump.add("name", generation: 9)
    let ticket = pump.join(next, to: 0)
    pump.run(for: .milliseconds(100))
    pump.isLost = { _ in false }
    pump.isStreamLost = { _, _ in false }
    pump.run(for: .seconds(5))
    #expect(pump.events[next].contains(.joinFinished(ticket, .joined(pump.engines[0].localID))))
    #expect(pump.engines[0].member(named: "name", now: pump.now)?.id == pump.engines[next].localID)
  }

  @Test func `a node keeps its name against a later instance that has left but still answers`() {
    var pump = Pump()
    let (node, later) = (pump.add("name", generation: 5), pump.add("name", generation: 9))
    pump.leave(later)
    let other = pump.engines[later]
    let section = FakePeer.section(of: other.localID, at: other.localEndpoint)
    let packet = FakePeer().packet(.delta, [0] + section)
    pump.engines[node].hear(packet, from: FakePeer.endpoint, now: pump.now)
    pump.run(for: .seconds(3))
    #expect(pump.engines[node].isActive && pump.engines[node].localID.generation == 10)
    #expect(!pump.events[later].contains { if case .member = $0 { true } else { false } })
  }

  @Test(.slow) func `a leave finishes even if the node learns meanwhile that its name is taken`() {
    var (pump, _) = cluster()
    let twin = pump.add("name", generation: 5)
    // The duplicate knows one member, which doesn't answer, and fetches the others from a peer.
    pump.silent.insert(FakePeer.endpoint)
    let section = FakePeer.section(of: FakePeer().id, at: FakePeer.endpoint)
    let delta = FakePeer().packet(.delta, [0] + section)
    pump.engines[twin].hear(delta, from: FakePeer.endpoint, now: pump.now)
    var body: [UInt8] = []
    Heartbeat(fingerprint: 1, memberCount: 1_000, isScheduled: true).write(to: &body)
    let heartbeat = FakePeer(id: pump.engines[0].localID).packet(.heartbeat, body)
    pump.engines[twin].hear(heartbeat, from: pump.engines[0].localEndpoint, now: pump.now)
    pump.carriesDatagrams = false
    pump.leave(twin)
    #expect(pump.engines[0].metrics.streamsRefused == 1)
    pump.run(for: .seconds(30))
    #expect(pump.events[twin].contains(.leaveFinished(asked: [FakePeer().id], acknowledged: [])))
  }

  @Test func `a join that waits for a free stream takes the one used by a name check`() {
    var configuration = GossipConfiguration()
    configuration.outboundStreamLimit = 2
    configuration.interval = .milliseconds(50)
    var pump = Pump()
    let (node, holder) = (pump.add("a", configuration), pump.add("name", configuration))
    _ = pump.join(holder, to: node)
    pump.run(for: .seconds(2))
    pump.cut(holder)
    pump.silent.insert(pump.engines[holder].localEndpoint)
    let (newcomer, other) = (pump.add("name", generation: 9), pump.add("b"))
    _ = pump.join(newcomer, to: node)
    let (outcome, time) = join(&pump, node, to: other)
    #expect(outcome == .joined(pump.engines[other].localID))
    #expect(time > .zero && time < configuration.nameCheckTimeout, "\(time)")
  }

  @Test func `a member keeps its name despite packet loss and blocked streams`() {
    var (pump, holder) = cluster()
    let address = pump.engines[holder].localEndpoint
    pump.silent.insert(address)
    var random = Xoshiro256(seed: 1)
    pump.isLost = { packet in
      (packet.to == holder || packet.from == holder) && random.below(4) > 0
    }
    let newcomer = pump.add("name", generation: 9)
    let (outcome, _) = join(&pump, newcomer, to: 1)
    let id = MemberID(name: "name", generation: 5)
    #expect(outcome == .failed(.nameTaken(by: id, at: address)))
    #expect(pump.engines[holder].isActive)
  }

  @Test func `a member that is reachable only through relays keeps its name`() {
    var (pump, holder) = cluster()
    let address = pump.engines[holder].localEndpoint
    pump.isStreamLost = { $0 == 1 && $1 == holder }
    pump.isLost = { ($0.from == 1 && $0.to == holder) || ($0.from == holder && $0.to == 1) }
    let newcomer = pump.add("name", generation: 9)
    let (outcome, _) = join(&pump, newcomer, to: 1)
    let id = MemberID(name: "name", generation: 5)
    #expect(outcome == .failed(.nameTaken(by: id, at: address)))
    #expect(pump.engines[holder].isActive)
  }

  @Test(arguments: [3, 5, 9] as [UInt64], [true, false])
  func `a restarted process gets its name back`(
    generation: UInt64,
    isRefused: Bool
  ) {
    var (pump, holder) = cluster()
    pump.cut(holder)
    if !isRefused { pump.silent.insert(pump.engines[holder].localEndpoint) }
    let next = pump.add("name", generation: generation)
    let (outcome, time) = join(&pump, next, to: 0)
    #expect(outcome == .joined(MemberID(name: "a", generation: 1)))
    // The check of the name takes 2 s, and a retry waits for up to 200 ms.
    #expect(time <= (isRefused ? .milliseconds(100) : .milliseconds(2_220)), "\(time)")
    pump.run(for: .seconds(2))
    let id = pump.engines[next].localID
    #expect(id.generation == max(generation, 6))
    for index in 0...2 {
      #expect(pump.engines[index].member(named: "name", now: pump.now)?.id == id)
    }
  }

  @Test func `a process restarted right after a duplicate was refused gets its name back`() {
    var (pump, holder) = cluster()
    let twin = pump.add("name", generation: 9)
    #expect(join(&pump, twin, to: 0).outcome != nil)
    pump.run(for: .milliseconds(100))
    pump.cut(holder)
    let next = pump.add("name", generation: 10)
    let (outcome, time) = join(&pump, next, to: 0)
    #expect(outcome == .joined(MemberID(name: "a", generation: 1)))
    #expect(time <= .milliseconds(100), "\(time)")
  }

  @Test func `a member keeps its name when another new node has admitted a duplicate`() {
    var (pump, holder) = cluster()
    let fresh = pump.add("fresh")
    let twin = pump.add("name", generation: 9)
    _ = pump.join(twin, to: fresh)
    _ = join(&pump, twin, to: 0)
    pump.run(for: .seconds(10))
    #expect(pump.engines[twin].isSuperseded)
    #expect(pump.engines[holder].lockEpoch(of: Self.lock) != nil)
  }

  @Test func `a finished takeover frees its slot`() {
    var (pump, holder) = cluster()
    pump.cut(holder)
    let next = pump.add("name", generation: 9)
    _ = join(&pump, next, to: 0)
    #expect(pump.engines[0].takeoverCount == 0)
  }

  @Test(arguments: [(1, 2), (2, 1), (1, 1)] as [(UInt64, UInt64)], [true, false])
  func `exactly one of two new nodes with the same name stays active`(
    generations: (UInt64, UInt64),
    areBothJoining: Bool
  ) {
    var pump = Pump()
    let twins = [
      pump.add("name", generation: generations.0), pump.add("name", generation: generations.1),
    ]
    _ = pump.join(twins[0], to: twins[1])
    if areBothJoining { _ = pump.join(twins[1], to: twins[0]) }
    pump.run(for: .seconds(10))
    #expect(twins.count { pump.engines[$0].isActive } == 1)
  }

  @Test func `concurrent name checks are limited`() {
    var engine = Engine.alone()
    for index in 0..<(Takeover.limit + 10) {
      let id = MemberID(name: "member-\(index)", generation: 1)
      engine.hear(FakePeer().packet(.delta, [0] + FakePeer.section(of: id)))
      let newcomer = FakePeer(id: MemberID(name: "member-\(index)", generation: 2))
      engine.hear(newcomer.packet(.delta, [0] + FakePeer.section(of: newcomer.id)))
      engine.checkInvariants()
    }
    #expect(engine.resourceUsage.pendingRequests == Takeover.limit)
  }
}
