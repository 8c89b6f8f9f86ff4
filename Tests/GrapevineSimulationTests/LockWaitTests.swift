import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Tests which members a lock claim waits for, in virtual time.
@Suite(.computing) struct LockWaitTests {
  private let lock = LockID(prefix: "test", key: "key")

  private func cluster(
    _ count: Int,
    memory: Int = 100,
    grace: Int = 2,
    minorityWait: Duration = .seconds(30)
  ) throws -> Simulation {
    var configuration = GossipConfiguration()
    configuration.suspicionGrace = grace
    configuration.lockMemoryLimit = memory
    configuration.minorityWait = minorityWait
    let simulation = Simulation(seed: 1)
    simulation.checksFalsePositives = false
    for _ in 0..<count { simulation.addMember(configuration) }
    try simulation.run(for: .seconds(5))
    return simulation
  }

  @Test(.slow, arguments: [1, 3], [false, true])
  func `members that join and crash delay a lock by less than a second`(size: Int, crash: Bool)
    throws
  {
    let simulation = try cluster(size)
    for _ in 0..<8 {
      try simulation.claim(lock, at: 0, for: .milliseconds(400))
      let newcomer = simulation.addMember()
      try simulation.run(for: .milliseconds(500))
      #expect(simulation.holders(of: lock) == [0])
      simulation.release(lock, at: 0)
      if crash { simulation.crash(newcomer) }
    }
  }

  @Test func `members that crash before they are asked don't starve a claim`() throws {
    let simulation = try cluster(3)
    for _ in 0..<3 {
      let newcomer = simulation.addMember()
      try simulation.run(for: .milliseconds(10))
      simulation.crash(newcomer)
      try simulation.claim(lock, at: 0, for: .milliseconds(320))
    }
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test func `members that accept a claim and then crash don't starve it`() throws {
    let simulation = try cluster(2)
    for round in 0..<12 {
      let newcomer = simulation.addMember()
      try simulation.run(for: .milliseconds(50))
      simulation.crash(newcomer)
      if round == 7 { try simulation.claim(lock, at: 0, for: .zero) }
      try simulation.run(for: .milliseconds(450))
    }
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test(arguments: [1, 100])
  func `a claim waits for an unresponsive holder, whatever the lock memory limit`(memory: Int)
    throws
  {
    let simulation = try cluster(3, memory: memory)
    for id in [LockID(rawValue: 1), lock, LockID(rawValue: 2)] { try simulation.claim(id, at: 1) }
    // Make another member, not the holder, the last one to have claimed the lock.
    try simulation.claim(lock, at: 2)
    simulation.release(lock, at: 2)
    _ = simulation.isolate([1])
    try simulation.claim(lock, at: 0, for: .milliseconds(1_400))
    #expect(simulation.holders(of: lock) == [1])
    simulation.crash(1)
    try simulation.run(for: .seconds(3))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test func `a member that a claim skipped later learns who holds the lock`() throws {
    let simulation = try cluster(3)
    _ = simulation.isolate([1])
    try simulation.claim(lock, at: 0, for: .milliseconds(900))
    simulation.healAll()
    try simulation.run(for: .seconds(2))
    _ = simulation.isolate([0])
    try simulation.claim(lock, at: 1, for: .milliseconds(1_200))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test
  func `a queued claim is granted immediately on release, even if another member has crashed`()
    throws
  {
    let simulation = try cluster(3)
    try simulation.claim(lock, at: 0)
    simulation.crash(2)
    try simulation.claim(lock, at: 1, for: .seconds(1))
    simulation.release(lock, at: 0)
    try simulation.run(for: .milliseconds(20))
    #expect(simulation.holders(of: lock) == [1])
  }

  @Test func `a holder keeps its lock when a new member accepts a waiting claim`() throws {
    let simulation = try cluster(2)
    try simulation.claim(lock, at: 1)
    try simulation.claim(lock, at: 0)
    _ = simulation.partition([1], from: [simulation.addMember()])
    try simulation.run(for: .milliseconds(200))
    simulation.healAll()
    try simulation.run(for: .seconds(2))
    #expect(simulation.holders(of: lock) == [1])
  }

  @Test func `a waiting claim is granted as soon as the holder is declared down`() throws {
    let simulation = try cluster(2)
    try simulation.claim(lock, at: 1)
    simulation.crash(1)
    for _ in 0..<2_000 where simulation.read(0, { engine, _ in engine.liveMemberCount }) == 2 {
      try simulation.claim(lock, at: 0, for: .milliseconds(10))
    }
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test func `a node that used locks on its own doesn't skip a paused holder after it joins`()
    throws
  {
    let simulation = try cluster(2)
    let loner = simulation.add(name: "loner", generation: 9_000)
    try simulation.claim(lock, at: 1)
    try simulation.claim(LockID(rawValue: 1), at: loner, for: .seconds(5))
    simulation.pause(1)
    simulation.join(loner, to: 0)
    try simulation.run(for: .milliseconds(50))
    try simulation.claim(lock, at: loner, for: .milliseconds(900))
    #expect(simulation.holders(of: lock) == [1])
  }

  @Test func `a paused holder sees that its lock has expired before it handles any input`() throws {
    let simulation = try cluster(2)
    try simulation.claim(lock, at: 0)
    let (engine, now) = simulation.read(0) { ($0, $1) }
    let epoch = try #require(engine.lockEpoch(of: lock))
    #expect(engine.holds(lock, epoch: epoch, now: now + .milliseconds(900)))
    #expect(!engine.holds(lock, epoch: epoch, now: now + .milliseconds(1_600)))
  }

  @Test(arguments: [true, false])
  func `a lock survives a pause only if every member has a long enough grace period`(
    allHaveIt: Bool
  ) throws {
    let simulation = try cluster(2, grace: 10)
    if !allHaveIt { simulation.addMember() }
    try simulation.claim(lock, at: 0, for: .seconds(1))
    simulation.pause(0)
    try simulation.run(for: .milliseconds(3_900))
    #expect(simulation.holders(of: lock) == (allHaveIt ? [0] : []))
    try simulation.run(for: .milliseconds(700))
    #expect(simulation.holders(of: lock) == [])
  }

  @Test func `a new member with a short grace period waits for a paused holder with a long one`()
    throws
  {
    let simulation = try cluster(3, grace: 20)
    try simulation.claim(lock, at: 1)
    simulation.pause(1)
    let newcomer = simulation.addMember()
    try simulation.claim(lock, at: newcomer, for: .seconds(7))
    #expect(simulation.holders(of: lock) == [1])
    try simulation.run(for: .seconds(8))
    #expect(simulation.holders(of: lock) == [newcomer])
  }

  @Test(arguments: [3_000, 6_000])
  func `a new member waits for a paused holder that no member suspects yet`(pause: Int) throws {
    let simulation = try cluster(3, grace: 20)
    try simulation.claim(lock, at: 1)
    simulation.pause(1)
    var configuration = GossipConfiguration()
    configuration.lockGrace = .milliseconds(100)
    try simulation.claim(lock, at: simulation.addMember(configuration), for: .milliseconds(pause))
    simulation.resume(1)
    try simulation.run(for: .seconds(3))
    #expect(simulation.holders(of: lock) == [1])
  }

  @Test
  func `a duplicate of a paused holder takes over its name only after its locks have expired`()
    throws
  {
    let simulation = try cluster(2, grace: 10)
    try simulation.claim(lock, at: 1)
    simulation.pause(1)
    simulation.join(simulation.add(name: "node-1", generation: 9_000), to: 0)
    try simulation.claim(lock, at: 0, for: .milliseconds(3_900))
    #expect(simulation.holders(of: lock) == [1])
    try simulation.run(for: .seconds(1))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test func `a single node gets a lock immediately after a pause`() throws {
    let simulation = try cluster(1)
    simulation.pause(0)
    try simulation.run(for: .seconds(2))
    simulation.resume(0)
    try simulation.claim(lock, at: 0)
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test(arguments: [true, false])
  func `a holder keeps its lock when a partitioned member returns, unless that member held it`(
    wasTaken: Bool
  )
    throws
  {
    let simulation = try cluster(3, minorityWait: .zero)
    try simulation.claim(lock, at: 0)
    simulation.checksLocks = false
    _ = simulation.isolate([2])
    try simulation.run(for: .seconds(8))
    if wasTaken {
      try simulation.claim(lock, at: 2)
      simulation.release(lock, at: 2)
    }
    simulation.healAll()
    try simulation.run(for: .seconds(3))
    #expect(simulation.holders(of: lock) == (wasTaken ? [] : [0]))
  }

  @Test func `a holder keeps its lock despite an abandoned claim that never reached it`() throws {
    let simulation = try cluster(3)
    try simulation.claim(lock, at: 0)
    _ = simulation.isolate([0])
    try simulation.claim(lock, at: 1)
    simulation.release(lock, at: 1)
    try simulation.run(for: .seconds(8))
    simulation.healAll()
    try simulation.run(for: .seconds(4))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test func `a holder keeps its lock when a member abandons a claim and then crashes`()
    throws
  {
    let simulation = try cluster(4)
    try simulation.claim(lock, at: 0)
    _ = simulation.isolate([0])
    try simulation.claim(lock, at: 1)
    simulation.release(lock, at: 1)
    simulation.healAll()
    try simulation.run(for: .seconds(2))
    simulation.crash(1)
    simulation.pause(2)
    try simulation.run(for: .seconds(15))
    simulation.resume(2)
    try simulation.run(for: .seconds(3))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test(arguments: [true, false])
  func `a holder loses its lock only if a crashed claimant may have missed its refusal`(
    wasDeaf: Bool
  ) throws {
    let simulation = try cluster(3)
    if wasDeaf { _ = simulation.partitionOneWay(from: [0, 1], to: [2]) }
    try simulation.claim(lock, at: 0, for: .milliseconds(900))
    try simulation.claim(lock, at: 2)
    #expect(simulation.holders(of: lock) == [0])
    simulation.crash(2)
    try simulation.run(for: .seconds(6))
    #expect(simulation.holders(of: lock) == (wasDeaf ? [] : [0]))
  }

  @Test(.slow)
  func `a holder loses its lock if a node that declared it down claimed the lock and crashed`()
    throws
  {
    let simulation = try cluster(7, minorityWait: .zero)
    let others = Array(0..<6)
    let locks = others.map { LockID(rawValue: UInt64($0)) }
    for node in others { try simulation.claim(locks[node], at: node) }
    _ = simulation.partitionOneWay(from: others, to: [6])
    var down: [Int] = []
    for _ in 0..<10_000 where down.isEmpty {
      try simulation.run(for: .milliseconds(1))
      down = others.filter { node in
        let key = simulation.read(node) { engine, _ in engine.ownKey }
        return simulation.read(6) { engine, _ in engine.status(of: key)?.state == .down }
      }
    }
    let holder = try #require(down.first)
    try simulation.claim(locks[holder], at: 6, for: .milliseconds(5))
    simulation.crash(6)
    try simulation.run(for: .seconds(10))
    #expect(others.filter { simulation.holders(of: locks[$0]).isEmpty } == [holder])
  }

  @Test func `a new claim doesn't hide a crashed holder's epoch when a partition heals`() throws {
    let simulation = try cluster(3, minorityWait: .zero)
    simulation.checksLocks = false
    try simulation.claim(lock, at: 2)
    _ = simulation.isolate([2])
    try simulation.run(for: .seconds(4))
    try simulation.claim(lock, at: 0)
    #expect(simulation.holders(of: lock) == [0, 2])
    simulation.crash(0)
    try simulation.run(for: .seconds(2))
    try simulation.claim(lock, at: 1, for: .zero)
    simulation.release(lock, at: 1)
    simulation.healAll()
    try simulation.run(for: .seconds(15))
    #expect(simulation.holders(of: lock) == [])
  }

  @Test func `a holder keeps its lock when a skipped member refuses the claim late`() throws {
    let simulation = try cluster(3, grace: 10)
    simulation.pause(2)
    try simulation.claim(lock, at: 0, for: .seconds(1))
    #expect(simulation.holders(of: lock) == [0])
    // Node 2 claims the lock with a higher epoch before it reads its pending packets.
    simulation.resume(2)
    try simulation.claim(lock, at: 2, for: .zero)
    try simulation.run(for: .seconds(1))
    #expect(simulation.holders(of: lock) == [0])
  }

  @Test(arguments: [0, 30, 100])
  func `a crashed member delays a claim by exactly the silence limit`(offset: Int) throws {
    let simulation = try cluster(3)
    simulation.crash(2)
    try simulation.claim(LockID(rawValue: 1), at: 0, for: .milliseconds(offset))
    try simulation.claim(lock, at: 0, for: .milliseconds(810))
    #expect(simulation.holders(of: lock) == [])
    try simulation.run(for: .milliseconds(5))
    #expect(simulation.holders(of: lock) == [0])
  }
}

extension Simulation {
  @discardableResult
  fileprivate func addMember(_ configuration: GossipConfiguration = .init()) -> Int {
    let node = nodeIndices.count
    add(
      name: "node-\(node)",
      generation: 1_000 + now.nanoseconds / 1_000_000,
      configuration: configuration
    )
    if node > 0 { join(node, to: 0) }
    return node
  }

  fileprivate func claim(_ id: LockID, at node: Int, for time: Duration = .milliseconds(100)) throws
  {
    mutate(node) { engine, now in engine.claimLock(id, now: now) }
    try run(for: time)
  }

  fileprivate func release(_ id: LockID, at node: Int) {
    mutate(node) { engine, now in engine.releaseLock(id, now: now) }
  }
}
