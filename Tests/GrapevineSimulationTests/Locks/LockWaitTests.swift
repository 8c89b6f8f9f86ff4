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
    minorityWait: Duration? = nil
  ) throws -> Simulation {
    var configuration = GossipConfiguration()
    configuration.suspicionGrace = grace
    configuration.lockMemoryLimit = memory
    configuration.minorityWait = minorityWait
    let simulation = Simulation(seed: 1)
    simulation.checksFalsePositives = false
    for _ in 0..<count { simulation.addMember(configuration) }
    // Each node gets a lease.
    for node in 0..<count { try simulation.claim(LockID(rawValue: UInt64(100 + node)), at: node) }
    try simulation.run(for: .seconds(5))
    return simulation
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
    try simulation.run(for: .seconds(3))
    #expect(simulation.holders(of: lock) == [0])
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

  @Test func `a paused holder sees that its lock has expired before it handles any input`() throws {
    let simulation = try cluster(2)
    try simulation.claim(lock, at: 0)
    let (engine, now) = simulation.read(0) { ($0, $1) }
    let epoch = try #require(engine.lockEpoch(of: lock))
    #expect(engine.holds(lock, epoch: epoch, now: now + .milliseconds(900)))
    #expect(!engine.holds(lock, epoch: epoch, now: now + .milliseconds(2_000)))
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
    let simulation = try cluster(3, grace: 10)
    try simulation.claim(lock, at: 1)
    simulation.pause(1)
    simulation.join(simulation.add(name: "node-1", generation: 9_000), to: 0)
    try simulation.claim(lock, at: 0, for: .milliseconds(3_900))
    #expect(simulation.holders(of: lock) == [1])
    try simulation.run(for: .seconds(4))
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
    mutate(node) { engine, now in engine.claimInTestRing(id, now: now) }
    try run(for: time)
  }

  fileprivate func release(_ id: LockID, at node: Int) {
    mutate(node) { engine, now in engine.releaseLock(id, now: now) }
  }
}
