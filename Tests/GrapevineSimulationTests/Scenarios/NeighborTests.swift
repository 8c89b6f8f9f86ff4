import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Clusters without labels stay apart when addresses are reused, and parts of one still merge.
@Suite(.computing) struct NeighborTests {
  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  init() { Mutation.enableFromEnvironment() }

  private func address(_ host: Int) -> Endpoint {
    Endpoint(ipv4: 0x0B00_0000 + UInt32(host), port: 7_000)
  }

  @discardableResult
  private func start(_ name: String, at host: Int, seeds: [Int]) -> Int {
    let generation = 1 + simulation.now.nanoseconds / 1_000_000
    let node = simulation.add(name: name, generation: generation, at: address(host))
    simulation.start(node, seeds: seeds.map { "\(address($0))" })
    return node
  }

  /// Starts `p1` to `p3` with `seeds`, and `s11` and `s12` with the seed 11.
  private func startBoth(seeds: [Int]) throws {
    for host in 1...3 { start("p\(host)", at: host, seeds: seeds) }
    for host in 11...12 { start("s\(host)", at: host, seeds: [11]) }
    try simulation.run(for: .seconds(3))
  }

  /// Runs for a while, and returns the live members that a node lists.
  private func names(at node: Int, after time: Int = 35) throws -> String {
    try simulation.run(for: .seconds(time))
    return simulation.read(node) { $0.memberSummaries(now: $1) }.filter(\.isLive).map(\.name)
      .sorted().joined(separator: " ")
  }

  @Test(arguments: [[1], [1, 3]], [[11], []])
  func `a stranger at a member's address stays out`(seeds: [Int], own: [Int]) throws {
    try startBoth(seeds: seeds)
    simulation.crash(2)
    let new = start("new", at: 3, seeds: own)
    // Without seeds and at a seed's address, it looks like that seed's restart.
    let isRestart = own.isEmpty && seeds.contains(3)
    #expect(try names(at: 0) == (isRestart ? "new p1 p2" : "p1 p2"))
    #expect(
      try names(at: new, after: 0)
        == (isRestart ? "new p1 p2" : own.isEmpty ? "new" : "new s11 s12")
    )
  }

  @Test func `a stranger keeps its name, which a member of the other cluster has too`() throws {
    try startBoth(seeds: [1, 3])
    simulation.crash(2, .process)
    let twin = start("p1", at: 3, seeds: [11])
    #expect(try names(at: twin) == "p1 s11 s12")
    #expect(try names(at: 0, after: 0) == "p1 p2")
    #expect(!simulation.isSuperseded(0) && !simulation.isSuperseded(twin))
  }

  @Test func `a newcomer with a lost seed doesn't bridge the clusters`() throws {
    try startBoth(seeds: [1, 3])
    simulation.crash(2)
    start("new", at: 3, seeds: [11])
    try simulation.run(for: .seconds(5))
    let (late, own) = (start("p4", at: 4, seeds: [1, 3]), start("s13", at: 13, seeds: [3]))
    #expect(try names(at: late) == "p1 p2 p4")
    #expect(try names(at: own, after: 0) == "new s11 s12 s13")
    #expect(
      simulation.read(late) { engine, _ in engine.seedFailures }.map(\.reason) == [
        .notJoined(.otherCluster)
      ]
    )
  }

  @Test func `a member that restarts without seeds is found again`() throws {
    try startBoth(seeds: [1])
    simulation.crash(2)
    try simulation.run(for: .seconds(70))
    #expect(try names(at: start("p3", at: 3, seeds: [])) == "p1 p2 p3")
  }

  @Test(arguments: [
    [[1], [2], [1]], [[1, 2], [2], [1]], [[1], [1, 2], [1, 2]], [[1], [], [1]],
  ])
  func `seeds that restart together are found again`(seeds: [[Int]]) throws {
    for host in 1...2 { start("old\(host)", at: host, seeds: seeds[host]) }
    let worker = start("w", at: 3, seeds: seeds[0])
    try simulation.run(for: .seconds(3))
    for node in 0...1 { simulation.crash(node) }
    simulation.isolate([worker])
    for host in 1...2 { start("new\(host)", at: host, seeds: seeds[host]) }
    try simulation.run(for: .seconds(70))
    simulation.healAll()
    #expect(try names(at: worker) == "new1 new2 w")
  }

  @Test(arguments: [[1], [1, 2]])
  func `a seed that restarts with a new seed is found again`(old: [Int]) throws {
    let (seed, worker) = (start("s", at: 1, seeds: old), start("w", at: 3, seeds: old))
    try simulation.run(for: .seconds(3))
    simulation.crash(seed)
    start("u", at: 4, seeds: [1, 4])
    start("s", at: 1, seeds: [1, 4])
    #expect(try names(at: worker) == "s u w")
  }

  @Test(arguments: [[1, 2], [1]])
  func `two seeds that list each other are found again with a further seed`(seeds: [Int]) throws {
    for host in 1...2 { start("s\(host)", at: host, seeds: [3 - host]) }
    let worker = start("w", at: 3, seeds: seeds)
    try simulation.run(for: .seconds(3))
    for node in 0...1 { simulation.crash(node) }
    start("u", at: 4, seeds: [1, 2])
    for host in 1...2 { start("s\(host)", at: host, seeds: [3 - host, 4]) }
    #expect(try names(at: worker) == "s1 s2 u w")
  }

  @Test(arguments: [true, false])
  func `a seed that has never answered is a problem, unless its host refuses`(isCut: Bool) throws {
    for host in 1...3 { start("p\(host)", at: host, seeds: [1, 3]) }
    if isCut { simulation.isolate([2]) } else { simulation.crash(2, .process) }
    func subjects() -> [String] { simulation.engine(at: 1).suspectedProblems.map(\.subject) }
    try simulation.run(for: .seconds(15))
    #expect(subjects() == (isCut ? ["\(address(3))"] : []))
    simulation.healAll()
    try simulation.run(for: .seconds(40))
    #expect(subjects().isEmpty)
  }

  @Test func `a visitor whose seeds are in two clusters joins only one`() throws {
    try startBoth(seeds: [1])
    let visitor = simulation.add(name: "v", at: address(4))
    simulation.mutate(visitor) { $0.becomeVisitor(now: $1) }
    simulation.start(visitor, seeds: ["\(address(1))", "\(address(11))"])
    #expect(["p1 p2 p3 v", "s11 s12 v"].contains(try names(at: visitor, after: 70)))
    let ids = [0, 3].map { simulation.read($0) { engine, _ in engine.clusterID } }
    #expect(ids[0] != ids[1])
  }

  @Test func `a stranger at a seed's address is a problem`() throws {
    try startBoth(seeds: [1, 3])
    simulation.crash(2)
    start("new", at: 3, seeds: [11])
    try simulation.run(for: .seconds(200))
    let problems = simulation.read(0) { engine, _ in engine.suspectedProblems }
    #expect(problems.contains { $0.subject == "\(address(3))" && $0.cause.contains("another") })
  }

  @Test func `a join merges two clusters, and all members take one ID`() throws {
    try startBoth(seeds: [1, 3])
    simulation.crash(2)
    start("new", at: 3, seeds: [11])
    #expect(try names(at: 0, after: 10) == "p1 p2")
    let seed = "\(address(3))"
    simulation.mutate(1) { _ = $0.beginJoinCall([seed], .once, timeout: nil, now: $1) }
    #expect(try names(at: 0, after: 5) == "new p1 p2 s11 s12")
    let ids = simulation.liveNodes.map { simulation.read($0) { engine, _ in engine.clusterID } }
    #expect(Set(ids).count == 1 && ids[0] != nil)
  }

  @Test func `a newcomer whose seeds are in two clusters merges them`() throws {
    try startBoth(seeds: [1])
    #expect(try names(at: start("b", at: 4, seeds: [2, 12]), after: 5) == "b p1 p2 p3 s11 s12")
  }

  @Test func `a node that admits only its own host refuses others, and dials none`() throws {
    let (own, other) = (start("own", at: 1, seeds: []), start("other", at: 2, seeds: [1]))
    simulation.mutate(own) { [host = address(1)] engine, _ in engine.admitOnly { $0 == host } }
    let ticket = simulation.join(own, to: other)
    #expect(try names(at: own, after: 5) == "own" && names(at: other, after: 0) == "other")
    #expect(simulation.outcome(of: ticket, at: own) == .failed(.untrustedNetwork))
    #expect(
      simulation.read(other) { engine, _ in engine.seedFailures }.map(\.reason) == [
        .notJoined(.untrustedHost)
      ]
    )
  }

  @Test(.slow) func `a cluster stays apart although an outdated list has all its addresses`() throws
  {
    #expect(try Neighborhood(seed: 0x5EED_033F).run() == nil)
  }

  @Test(.slow) func `clusters that trade addresses stay apart, and heal their own cuts`() throws {
    for index in 0..<Environment.caseCount(usual: 100) {
      let fault = try Neighborhood(seed: Environment.firstSeed + UInt64(index)).run()
      #expect(fault == nil, "\(Environment.replay(case: index, filter: "'trade addresses'"))")
    }
  }
}
