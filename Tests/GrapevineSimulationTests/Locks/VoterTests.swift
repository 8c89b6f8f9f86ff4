import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Tests default locks, whose voters follow the membership; the simulator checks each grant.
@Suite(.computing) struct VoterTests {
  @Test(arguments: [(2, [0]), (3, [0]), (3, [0, 1]), (5, [0, 1, 2, 3])])
  func `a lock moves at once when processes are killed`(count: Int, killed: [Int]) throws {
    let ring = try SimulatedRing(count: count)
    try ring.claim(at: 0)
    for node in killed { ring.simulation.crash(node, .process) }
    try ring.claim(at: count - 1, for: killed.count == 1 ? 0.02 : 1.5)
    #expect(ring.holders == [count - 1])
    try ring.run(10)
    #expect(
      ring.holders == [count - 1]
        && ring.voters(at: count - 1).map(\.count) == [count - killed.count]
    )
  }

  @Test func `a holder that is cut off stops before the others go on`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.isolate([0])
    try ring.claim(at: 1, for: 2)
    #expect(ring.holders == [])
    try ring.claim(at: 0, for: 2)
    #expect(ring.holders == [1])
    try ring.run(100)
    #expect(ring.status(at: 0).obstacle == .missingVoters(["node-1", "node-2"]))
    ring.simulation.healAll()
    try ring.run(30)
    #expect(ring.holders == [1] && ring.voters(at: 0).map(\.count) == [3])
  }

  @Test(arguments: [0, 1]) func `only the first voter of a pair goes on alone`(place: Int) throws {
    let ring = try SimulatedRing(count: 2)
    let survivor = ring.voters(at: 0)[0][place]
    ring.simulation.crash(1 - survivor)
    try ring.claim(at: survivor, for: 30)
    #expect(ring.holders == (place == 0 ? [survivor] : []))
  }

  @Test func `the last of three leads after one host is cut off, and then the holder is killed`()
    throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.isolate([2])
    try ring.run(8)
    ring.simulation.crash(0, .process)
    try ring.claim(at: 1, for: 2)
    #expect(ring.holders == [1])
  }

  @Test func `a dead host outside the ring doesn't delay a claim`() throws {
    let ring = try SimulatedRing(count: 3)
    let agent = try ring.add(seeds: [0], isAgent: true)
    try ring.run(1)
    ring.simulation.crash(agent)
    try ring.claim(at: 0, for: 0.02)
    #expect(ring.holders == [0])
  }

  @Test func `two of four voters go on if the first has left, and one is cut off`() throws {
    let ring = try SimulatedRing(count: 4)
    let voters = ring.voters(at: 0)[0]
    try ring.claim(at: voters[3])
    ring.simulation.leave(voters[0])
    try ring.run(0.1)
    ring.simulation.isolate([voters[1]])
    try ring.run(20)
    #expect(ring.holders == [voters[3]])
  }

  @Test(arguments: [2, 3]) func `a pair gets one warning`(count: Int) throws {
    let ring = try SimulatedRing(count: count)
    try ring.run(30)
    let warnings = ring.simulation.events(of: 0).count {
      if case .detail(.pair) = $0.event { true } else { false }
    }
    #expect(warnings == (count == 2 ? 1 : 0))
  }

  @Test(arguments: [[0, 1], [0, 3, 6, 9]])
  func `ten members outlive two hosts, or one of three zones`(places: [Int]) throws {
    let hasZones = places.count > 2
    let ring = try SimulatedRing(count: 10) { $1.zone = hasZones ? "zone-\($0 % 3)" : nil }
    let dead = hasZones ? places : places.map { ring.voters(at: 0)[0][$0] }
    let survivor = try #require((0..<10).first { !dead.contains($0) })
    try ring.claim(at: dead[0])
    for node in dead { ring.simulation.crash(node) }
    try ring.claim(at: survivor, for: 5)
    #expect(ring.holders == [survivor])
  }

  @Test func `a holder keeps its lock while all other members are replaced, and then leave`() throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for old in 1...8 {
      if old <= 6 { try ring.add(seeds: [0]) }
      try ring.run(0.7)
      ring.simulation.leave(old)
    }
    try ring.run(10)
    #expect(ring.epoch(at: 0) == epoch && ring.voters(at: 0) == [[0]])
  }

  @Test(arguments: [(25, 1), (0, 300), (10, 300)])
  func `a holder keeps its lock on a bad network`(loss: UInt64, trip: Int) throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    ring.simulation.conditions.loss = .percent(loss)
    ring.simulation.conditions.latency = .fixed(.milliseconds(trip))
    try ring.run(120)
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test func `a holder keeps its lock while all processes starve`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for step in 0..<40 {
      let paused = step.isMultiple(of: 2) ? [0] : [1, 2]
      for node in paused { ring.simulation.pause(node) }
      try ring.run(0.9)
      for node in paused { ring.simulation.resume(node) }
      try ring.run(0.05)
    }
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test(arguments: [(1, 2, 60, true), (3, 10, 4, true), (3, 10, 6, false), (3, 2, 2, false)])
  func `a lock outlasts a pause if its holder is alone, or has the grace`(
    count: Int,
    grace: Int,
    pause: Double,
    keeps: Bool
  ) throws {
    let ring = try SimulatedRing(count: count) { $1.suspicionGrace = grace }
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.run(pause)
    ring.simulation.resume(0)
    try ring.run(1)
    #expect(ring.holders == (keeps ? [0] : []))
  }

  @Test(arguments: [true, false])
  func `a lost lock is blocked until its work or its drain period ends`(workEnds: Bool) throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.run(2)
    ring.simulation.resume(0)
    try ring.claim(at: 1, for: 4)
    #expect(ring.holders == [])
    if workEnds { ring.simulation.mutate(0) { $0.endWork(under: SimulatedRing.lock, now: $1) } }
    try ring.run(workEnds ? 0.6 : 6.6)
    #expect(ring.holders == [1])
  }

  @Test func `epochs rise after all who knew a fast clock have gone`() throws {
    let ring = try SimulatedRing(count: 1)
    let fast = try ring.add(seeds: [0], generation: 3_600_000)
    try ring.claim(at: fast, for: 5)
    let epoch = try #require(ring.epoch(at: fast))
    ring.simulation.leave(fast)
    let last = try ring.add(seeds: [0])
    try ring.run(10)
    ring.simulation.leave(0)
    try ring.claim(at: last, for: 1)
    #expect(ring.epoch(at: last) ?? 0 > epoch)
  }

  @Test func `a node that was cut off doesn't count out voters that have been replaced`() throws {
    let ring = try SimulatedRing(count: 12)
    let voters = ring.voters(at: 0)[0]
    let others = (0..<12).filter { !voters.contains($0) }
    ring.simulation.partition([voters[0]], from: others)
    let cut = ring.simulation.partition([voters[0]], from: Array(voters.dropFirst()))
    try ring.claim(at: others[0], for: 60)
    for node in voters.dropFirst() {
      ring.simulation.crash(node, .process)
      try ring.run(5)
    }
    ring.simulation.heal(cut)
    ring.simulation.partition(voters, from: others)
    for node in voters.dropFirst() { try ring.restart(node, seeds: [voters[0]]) }
    try ring.claim(at: voters[0], for: 20)
    #expect(ring.holders == [others[0]])
  }

  @Test func `a claim waits for a holder that only a killed voter has listed`() throws {
    let ring = try SimulatedRing(count: 2)
    let (first, second) = (ring.voters(at: 0)[0][0], ring.voters(at: 0)[0][1])
    let holder = try ring.add(seeds: [first], isAgent: true)
    ring.simulation.mutate(holder) { $0.becomeVisitor(now: $1) }
    try ring.enter(holder)
    try ring.claim(at: holder, for: 3)
    ring.simulation.partition([holder], from: [second])
    try ring.run(5)
    #expect(ring.holders == [holder])
    ring.simulation.crash(first, .process)
    try ring.claim(at: second, for: 5)
    #expect(ring.holders == [second])
  }

  @Test func `plain agents vote, mend the roster by themselves, and then fall silent`() throws {
    let ring = try SimulatedRing(count: 1)
    for _ in 0..<3 { try ring.add(seeds: [0], isAgent: true) }
    try ring.run(6)
    ring.simulation.leave(0)
    try ring.run(10)
    #expect(ring.voters(at: 1).map { $0.sorted() } == [[1, 2, 3]])
    let before = ring.simulation.sum(\.requestsOut)
    try ring.run(10)
    #expect(ring.simulation.sum(\.requestsOut) == before)
    let job = try ring.add(seeds: [2])
    try ring.claim(at: job, for: 2.1)
    #expect(ring.holders == [job])
  }

  @Test(.slow) func `a ring may have more members than a packet can list`() throws {
    let ring = try SimulatedRing(count: 64) { $1.maximumPacketSize = 512 }
    try ring.claim(at: 63, for: 2)
    #expect(ring.holders == [63])
    ring.simulation.crash(63, .process)
    try ring.claim(at: 62, for: 0.05)
    #expect(ring.holders == [62])
  }
}

/// Tests how a cluster gets its first roster, and a new one after it has lost too many voters.
@Suite(.computing) struct FoundingTests {
  @Test func `a cluster without locks has no roster, and asks nobody`() throws {
    let simulation = Simulation.cluster(3, seed: 1)
    try simulation.run(for: .seconds(10))
    #expect(simulation.read(0) { engine, _ in engine.roster } == nil)
    #expect(simulation.sum(\.requestsOut) == 0)
  }

  @Test func `a minority founds no roster`() throws {
    let ring = try SimulatedRing(count: 0)
    for node in 0..<3 { try ring.add(seeds: node == 0 ? [] : [0], isAgent: true) }
    try ring.run(3)
    ring.simulation.isolate([0])
    for node in 0...1 {
      try ring.enter(node)
      try ring.claim(at: node, for: 50)
    }
    #expect(ring.holders == [1] && ring.status(at: 0).obstacle == .minority)
  }

  @Test func `a seed that boots while it is cut off takes no lock`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.crash(2)
    ring.simulation.isolate([2])
    try ring.restart(2, seeds: [0, 1, 2])
    try ring.claim(at: 2, for: 30)
    #expect(ring.holders == [0] && ring.status(at: 2).obstacle == .searching)
  }

  @Test func `nodes found no cluster while a member that they know waits for its seeds`() throws {
    let ring = try SimulatedRing(count: 0)
    ring.simulation.start(ring.simulation.add(name: "node-0"), seeds: ["unknown.test"])
    for node in 1...2 {
      try ring.add(seeds: [node - 1])
      try ring.claim(at: node, for: 10)
    }
    #expect(ring.holders == [] && ring.connectivity(at: 2) == .searching)
  }

  @Test func `the only seed hears of the holder when it returns after a long time`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 1)
    ring.simulation.leave(0)
    try ring.run(2)
    ring.simulation.crash(0, .process)
    try ring.run(300)
    try ring.restart(0, seeds: [0])
    try ring.claim(at: 0, for: 20)
    #expect(ring.holders == [1])
  }

  @Test func `a whole cluster restarts under higher epochs, although a clock is behind`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    for node in 0..<3 { ring.simulation.crash(node, .process) }
    for node in 0..<3 {
      try ring.restart(node, seeds: [0, 1, 2], generation: node == 1 ? 1_001 : 9_000)
    }
    try ring.claim(at: 1, for: 3)
    #expect(ring.holders == [1])
  }

  @Test(arguments: [true, false])
  func `the cluster goes on when all missing hosts have returned`(isBothBack: Bool) throws {
    let ring = try SimulatedRing(count: 3)
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.claim(at: 0, for: 100)
    #expect(ring.holders == [])
    for node in isBothBack ? [1, 2] : [1] { try ring.restart(node, seeds: [0]) }
    try ring.run(10)
    #expect(ring.holders == (isBothBack ? [0] : []))
  }

  @Test(arguments: [[2], [1, 2]])
  func `the operator gives up missing voters only if they block the locks`(dead: [Int]) throws {
    let ring = try SimulatedRing(count: 3)
    for node in dead { ring.simulation.crash(node) }
    let new = try ring.add(seeds: [0])
    try ring.claim(at: new, for: 20)
    #expect(ring.holders == (dead.count == 1 ? [new] : []))
    ring.simulation.mutate(0) { $0.abandonMissingVoters(now: $1) }
    try ring.run(2)
    let names = ring.simulation.read(0) { engine, _ in engine.abandonedVoters }
    #expect(ring.holders == [new] && names == (dead.count == 1 ? [] : ["node-1", "node-2"]))
  }

  @Test func `two clusters that meet end with one roster and one holder`() throws {
    let ring = try SimulatedRing(count: 2)
    ring.simulation.checksLocks = false
    try ring.add(seeds: [try ring.add(seeds: [])])
    for node in [0, 3] { try ring.claim(at: node, for: 5) }
    #expect(ring.holders == [0, 3])
    ring.simulation.join(2, to: 1)
    try ring.run(1)
    #expect(ring.holders.count <= 1)
    for node in [0, 3] { try ring.claim(at: node, for: 10) }
    #expect(ring.holders.count == 1 && ring.voters(at: 0) == ring.voters(at: 3))
  }
}
