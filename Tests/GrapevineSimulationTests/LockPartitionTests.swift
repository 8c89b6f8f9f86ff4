import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Simulated engines that are all in one lock ring.
private struct Ring {
  static let lock: LockID = LockID(rawValue: 1)
  let scope: LockScope = LockScope(prefix: "ring")
  let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  /// Starts one node for each value of `majorityOf`.
  init(
    _ sizes: [Int?],
    _ configure: (Int, inout GossipConfiguration) -> Void = { _, _ in }
  ) throws {
    (simulation.checksFalsePositives, simulation.checksLocks) = (false, false)
    for (node, size) in sizes.enumerated() {
      var configuration = GossipConfiguration()
      configure(node, &configuration)
      simulation.add(name: "node-\(node)", generation: 1_000, configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
      var header = RingAnnouncement.Header(rules: 0, isReady: true)
      header.usesMajority = size != nil
      let value = RingAnnouncement(header, locks: []).encoded(sizeLimit: 100)
      let terms = RingTerms(drain: .seconds(10), majorityOf: size)
      try simulation.mutate(node) { try $0.joinRing(scope, terms, announcing: value, now: $1) }
    }
    try run(6)
  }

  var holders: [Int] { simulation.holders(of: Self.lock) }

  func run(_ seconds: Double) throws { try simulation.run(for: .seconds(seconds)) }

  func claim(_ id: LockID = lock, at node: Int, for seconds: Double = 0.1) throws {
    simulation.mutate(node) { $0.claimLock(id, in: scope.id, now: $1) }
    try run(seconds)
  }

  func epoch(at node: Int) -> LockEpoch? {
    simulation.read(node) { engine, _ in engine.lockEpoch(of: Self.lock) }
  }

  func status(at node: Int) -> MajorityStatus {
    simulation.read(node) { $0.majorities(now: $1)[0] }
  }
}

@Suite(.computing) struct MinorityWaitTests {
  @Test(arguments: [0, 10, 30])
  func `a follower that is cut off takes the lock only after the wait`(wait: Int) throws {
    let ring = try Ring([nil, nil, nil]) { $1.minorityWait = .seconds(wait) }
    try ring.claim(at: 0)
    ring.simulation.isolate([2])
    try ring.claim(at: 2, for: Double(wait + 1))
    #expect(ring.holders == [0])
    #expect(ring.simulation.read(2) { $0.report(now: $1).locks.isInMinority } == (wait > 0))
    try ring.run(6)
    #expect(ring.holders == [0, 2])
  }

  @Test func `a holder keeps its epoch when a waiting follower returns`() throws {
    let ring = try Ring([nil, nil, nil, nil, nil])
    try ring.claim(at: 0)
    let epoch = try #require(ring.epoch(at: 0))
    ring.simulation.isolate([3, 4])
    try ring.claim(at: 4, for: 15)
    ring.simulation.healAll()
    try ring.run(25)
    #expect(ring.holders == [0] && ring.epoch(at: 0) == epoch)
  }

  @Test(arguments: [(2, [0]), (3, [0]), (5, [0, 1])])
  func `a holder that is cut off keeps its lock`(count: Int, side: [Int]) throws {
    let ring = try Ring(Array(repeating: nil, count: count))
    try ring.claim(at: 0)
    ring.simulation.isolate(side)
    try ring.run(60)
    #expect(ring.holders == [0])
  }

  @Test(arguments: [(3, 0), (5, 30), (9, 5)], [true, false])
  func `with the setting, a deaf or mute holder stops until it is back`(
    size: (count: Int, wait: Int),
    isDeaf: Bool
  ) throws {
    let ring = try Ring(Array(repeating: nil, count: size.count)) {
      ($1.stopsInMinority, $1.minorityWait) = (true, .seconds(size.wait))
    }
    try ring.claim(at: 0)
    let others = Array(1..<size.count)
    ring.simulation.partitionOneWay(from: isDeaf ? others : [0], to: isDeaf ? [0] : others)
    try ring.run(12)
    #expect(ring.holders == [])
    try ring.claim(at: 0, for: 40)
    #expect(ring.holders == [] && ring.simulation.read(0) { $0.connectivity(now: $1) } == .minority)
    ring.simulation.healAll()
    try ring.run(20)
    #expect(ring.holders == [0])
  }

  @Test(arguments: [(["node-1"], true), (["new-1"], false), (["new-1", "new-2"], true)])
  func `a stopped survivor goes on with a host that returns, or with enough new ones`(
    names: [String],
    goesOn: Bool
  ) throws {
    let ring = try Ring([nil, nil, nil]) { $1.stopsInMinority = true }
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.claim(at: 0, for: 100)
    #expect(ring.holders == [])
    for name in names {
      ring.simulation.join(ring.simulation.add(name: name, generation: 2_000), to: 0)
    }
    try ring.claim(at: 0, for: 10)
    #expect(ring.holders == (goesOn ? [0] : []))
  }

  @Test(arguments: [([1, 2], false), ([3, 4, 5, 6], true)])
  func `visitors count neither as answers nor as losses`(dead: [Int], goesOn: Bool) throws {
    let ring = try Ring([nil, nil, nil]) { $1.stopsInMinority = true }
    for node in 3...6 {
      ring.simulation.mutate(ring.simulation.add(name: "node-\(node)")) {
        $0.becomeVisitor(now: $1)
      }
      ring.simulation.join(node, to: 0)
    }
    try ring.claim(at: 0, for: 5)
    for node in dead { ring.simulation.crash(node) }
    try ring.run(20)
    #expect(ring.holders == (goesOn ? [0] : []))
  }

  @Test func `a minority is a problem beyond its wait, until a member joins that is no visitor`()
    throws
  {
    let ring = try Ring([nil, nil, nil])
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.claim(at: 0, for: 120)
    #expect(ring.holders == [0])
    for isVisitor in [true, false] {
      let node = ring.simulation.add(name: "new-\(isVisitor)")
      if isVisitor { ring.simulation.mutate(node) { $0.becomeVisitor(now: $1) } }
      ring.simulation.join(node, to: 0)
      let lasts = try (0..<200).allSatisfy { _ in
        try ring.run(0.000_5)
        return ring.simulation.read(0) { $0.stillShows(.detail(.minority(.timedOut)), now: $1) }
      }
      #expect(lasts == isVisitor)
    }
  }

  @Test func `visitors that come and go during a cut replace no lost member`() throws {
    let ring = try Ring([nil, nil, nil]) { $1.stopsInMinority = true }
    try ring.claim(at: 0)
    for node in 1...2 {
      ring.simulation.crash(node)
      try ring.run(12)
      let visitor = ring.simulation.add(name: "visitor-\(node)")
      ring.simulation.join(visitor, to: 0)
      try ring.run(1)
      ring.simulation.leave(visitor)
    }
    #expect(ring.holders == [])
  }

  @Test func `a holder that was cut off during a pause doesn't take its lock again`() throws {
    let ring = try Ring([nil, nil, nil]) { $1.stopsInMinority = true }
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    ring.simulation.isolate([0])
    try ring.run(45)
    ring.simulation.resume(0)
    for _ in 0..<40 {
      ring.simulation.mutate(0) { $0.endWork(under: Ring.lock, now: $1) }
      try ring.claim(at: 0, for: 0.25)
      #expect(ring.holders == [])
    }
  }

  @Test func `members that vanish while they drain stop nobody`() throws {
    let ring = try Ring([nil, nil, nil]) { $1.stopsInMinority = true }
    for node in 1...2 { _ = try ring.simulation.mutate(node) { try $0.beginLeaving(now: $1) } }
    try ring.claim(at: 0)
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.run(20)
    #expect(ring.holders == [0])
  }

  @Test(arguments: [(5, CrashKind.process), (12, .process), (12, .host)])
  func `the only survivor goes on if it has seen the others end`(count: Int, kind: CrashKind) throws
  {
    let ring = try Ring(Array(repeating: nil, count: count)) { $1.stopsInMinority = true }
    try ring.claim(at: 0, for: 2)
    for node in 1..<count { ring.simulation.crash(node, kind) }
    try ring.run(30)
    #expect(ring.holders == (kind == .process ? [0] : []))
  }

  @Test func `processes that end cause no wait`() throws {
    let ring = try Ring([nil, nil, nil])
    try ring.claim(at: 0)
    for node in 0...1 { ring.simulation.crash(node, .process) }
    try ring.claim(at: 2)
    #expect(ring.holders == [2])
  }

  @Test func `a mute node takes no lock once it has lost its own`() throws {
    let ring = try Ring([nil, nil, nil, nil, nil])
    try ring.claim(at: 0)
    ring.simulation.partitionOneWay(from: [0], to: [1, 2, 3, 4])
    try ring.claim(at: 1, for: 12)
    for _ in 0..<30 {
      try ring.claim(at: 0, for: 0.5)
      #expect(ring.holders == [1])
    }
  }

  @Test func `two sides get different epochs after a clock was ahead`() throws {
    let ring = try Ring([nil, nil])
    ring.simulation.isolate([0])
    try ring.run(8)
    for node in 0...1 {
      ring.simulation.mutate(node) { $0.raiseEpoch(of: Ring.lock, to: 1 << 60, now: $1) }
      try ring.claim(at: node, for: 0)
    }
    try ring.run(0.1)
    let epochs = Set((0...1).compactMap(ring.epoch))
    #expect(epochs.count == 2 && epochs.allSatisfy { $0 > 1 << 60 })
  }

  @Test(arguments: [true, false])
  func `a lost lock is blocked until its work or its drain period ends`(workEnds: Bool) throws {
    let ring = try Ring([nil, nil, nil])
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.run(1.6)
    ring.simulation.resume(0)
    try ring.claim(at: 1, for: 4)
    #expect(ring.holders == [])
    if workEnds { ring.simulation.mutate(0) { $0.endWork(under: Ring.lock, now: $1) } }
    try ring.run(workEnds ? 0.6 : 6.6)
    #expect(ring.holders == [1])
  }
}

@Suite(.computing) struct MajorityTests {
  @Test(arguments: [(CrashKind.process, 0.05), (.host, 3.6)])
  func `a lock moves soon after its holder crashes`(kind: CrashKind, limit: Double) throws {
    let ring = try Ring([3, 3, 3])
    try ring.claim(at: 0)
    ring.simulation.crash(0, kind)
    try ring.claim(at: 1, for: limit)
    #expect(ring.holders == [1])
  }

  @Test func `a claim doesn't wait for a process that has ended and restarted`() throws {
    let ring = try Ring([3, 3, 3])
    ring.simulation.crash(0, .process)
    try ring.run(0.1)
    ring.simulation.restart(0, generation: 9_000)
    ring.simulation.join(0, to: 1)
    try ring.run(1)
    try ring.claim(at: 1)
    #expect(ring.holders == [1])
  }

  @Test func `a relay carries votes and claims across a broken link`() throws {
    let ring = try Ring([3, 3, 3])
    try ring.claim(at: 0)
    ring.simulation.partition([0], from: [1])
    try ring.claim(at: 1, for: 10)
    #expect(ring.holders == [0])
    ring.simulation.mutate(0) { $0.releaseLock(Ring.lock, now: $1) }
    try ring.run(1)
    #expect(ring.holders == [1])
  }

  @Test func `idle traffic is the same for one key and for 4,096`() throws {
    let sizes = try [1, 4_096 as UInt64].map { count in
      let ring = try Ring([3, 3, 3])
      ring.simulation.mutate(0) { engine, now in
        for id in 1...count { engine.claimLock(LockID(rawValue: id), in: ring.scope.id, now: now) }
      }
      try ring.run(2.2)
      let before = ring.simulation.sum(\.packetBytesOut)
      try ring.run(20)
      #expect(ring.simulation.read(0) { $0.report(now: $1).locks.heldCount } == count)
      return ring.simulation.sum(\.packetBytesOut) - before
    }
    // Heartbeats have random gaps.
    #expect(abs(sizes[0] - sizes[1]) < sizes[0] / 50)
  }

  @Test func `too many voters are reported, and raise the quorum`() throws {
    let ring = try Ring([3, 3, 3, 3, 3])
    #expect(ring.status(at: 0).mistakes == [.tooManyVoters(5)])
    ring.simulation.isolate([0, 1])
    try ring.run(10)
    #expect((0..<5).filter { ring.status(at: $0).state == .missing } == [0, 1])
  }

  @Test func `a leaving voter doesn't crowd the zone of its replacement`() throws {
    let ring = try Ring([3, 3, 3, 3]) { $1.zone = "zone-\($0 % 3)" }
    #expect(ring.status(at: 1).crowdedZone != nil)
    _ = try ring.simulation.mutate(0) { try $0.beginLeaving(now: $1) }
    try ring.run(3)
    #expect((0..<4).allSatisfy { ring.status(at: $0).crowdedZone == nil })
  }

  @Test func `members with other settings are reported`() throws {
    let ring = try Ring([4, 5, 4, nil]) { if $0 == 2 { $1.interval = .milliseconds(600) } }
    let ids = (0..<4).map { MemberID(name: "node-\($0)", generation: 1_000) }
    #expect(
      ring.status(at: 0).mistakes == [
        .otherSize(5, at: ids[1]), .otherInterval(at: ids[2]), .noMajority(at: ids[3]),
      ]
    )
    // The voters would forget the longer lease too soon.
    #expect(ring.status(at: 0).state == .reached && ring.status(at: 2).state == .missing)
  }
}
