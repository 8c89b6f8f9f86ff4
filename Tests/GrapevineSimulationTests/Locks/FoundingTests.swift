import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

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

  /// The agents either join after the founding, or are cut off before they hear of its result.
  @Test(.slow, arguments: [1, 12])
  func `the larger side founds no second roster when all voters are cut off`(earlyCount: Int) throws
  {
    let ring = try SimulatedRing(count: 0)
    for node in 0..<earlyCount { try ring.add(seeds: node == 0 ? [] : [0], isAgent: true) }
    try ring.run(3)
    try ring.enter(0)
    try ring.claim(at: 0, for: 0)
    for _ in 0..<5_000 where ring.holders.isEmpty { try ring.run(0.001) }
    for _ in earlyCount..<12 { try ring.add(seeds: [0], isAgent: true) }
    if earlyCount < 12 { try ring.run(20) }
    let side = Set(ring.voters(at: 0)[0] + [0])
    ring.simulation.isolate(side.sorted())
    try ring.run(200)
    let new = try ring.add(seeds: (0..<12).filter { !side.contains($0) })
    try ring.claim(at: new, for: 50)
    #expect(ring.holders == [0] && ring.status(at: new).obstacle != nil)
    ring.release(at: 0)
    ring.simulation.healAll()
    try ring.run(40)
    #expect(ring.holders == [new])
  }

  @Test func `a service among agents goes on at new addresses after all its voters are killed`()
    throws
  {
    let ring = try SimulatedRing(count: 5)
    for _ in 0..<2 { try ring.add(seeds: [0], isAgent: true) }
    try ring.claim(at: 0, for: 5)
    for node in 0..<5 { ring.simulation.crash(node, .process) }
    let new = try ring.add(seeds: [5, 6])
    try ring.claim(at: new, for: 15)
    #expect(ring.holders == [new])
  }

  @Test func `hosts that died under a lease don't hold up a later founding`() throws {
    let ring = try SimulatedRing(count: 6)
    let workers = try (0..<20).map { _ in try ring.add(seeds: [0], isAgent: true) }
    try ring.run(5)
    for node in workers { ring.simulation.crash(node) }
    try ring.run(60)
    let last = try #require((0..<6).first { !ring.voters(at: 0)[0].contains($0) })
    for node in 0..<6 where node != last { ring.simulation.crash(node, .process) }
    try ring.claim(at: last, for: 15)
    #expect(ring.holders == [last])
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

  @Test(arguments: [0, 1]) func `one of two seeds takes no lock when it boots cut off`(seed: Int)
    throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 2)
    ring.simulation.crash(seed)
    ring.simulation.isolate([seed])
    try ring.restart(seed, seeds: [0, 1])
    try ring.claim(at: seed, for: 30)
    #expect(ring.holders == [2])
    ring.simulation.checksLocks = false
    ring.simulation.mutate(seed) { $0.abandonMissingVoters(now: $1) }
    try ring.run(2)
    let names = ring.simulation.read(seed) { engine, _ in engine.abandonedVoters }
    #expect(ring.holders == [seed, 2] && names == ["the silent seeds and members"])
  }

  @Test(arguments: [(0x7F00_0101, true), (0x7F00_0001, false)] as [(UInt32, Bool)])
  func `a seed knows its own name by the address that Debian gives it`(
    address: UInt32,
    founds: Bool
  )
    throws
  {
    let ring = try SimulatedRing(count: 0)
    let node = ring.simulation.add(name: "node-0")
    let named = Endpoint(ipv4: address, port: ring.simulation.endpoint(of: node).port)
    // Nothing listens there.
    ring.simulation.crash(ring.simulation.add(name: "gone", at: named), .process)
    ring.simulation.nameService = { _, _ in [named] }
    ring.simulation.start(node, seeds: ["web-1"])
    try ring.run(15)
    #expect((ring.connectivity(at: node) == .connected) == founds)
  }

  @Test func `the operator's call outlasts the last lease`() throws {
    let ring = try SimulatedRing(count: 3)
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.run(0.1)
    let visitor = try ring.addVisitor(seeds: [0])
    try ring.run(0.1)
    ring.simulation.mutate(visitor) { $0.abandonMissingVoters(now: $1) }
    try ring.claim(at: 0, for: 20)
    #expect(ring.holders == [0])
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
    // Their earlier processes may have given a lease to a member that is cut off.
    try ring.run(2.9)
    #expect(ring.holders == [])
    try ring.run(7)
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

  @Test func `a member and an agent go on after all voters are killed`() throws {
    let ring = try SimulatedRing(count: 9)
    let agent = try ring.add(seeds: [0], isAgent: true)
    try ring.run(5)
    let last = try #require((0..<9).first { !ring.voters(at: 0)[0].contains($0) })
    for node in 0..<agent where node != last { ring.simulation.crash(node, .process) }
    try ring.claim(at: last, for: 15)
    #expect(ring.holders == [last])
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
