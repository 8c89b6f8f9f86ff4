import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport

/// Simulated engines that are all in one lock ring.
struct SimulatedRing {
  static let lock: LockID = LockID(rawValue: 1)
  let scope: LockScope = LockScope(prefix: "ring")
  let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  /// Starts one node for each value of `majorityOf`.
  init(
    _ sizes: [Int?],
    _ configure: (Int, inout GossipConfiguration) -> Void = { _, _ in }
  ) throws {
    Mutation.enableFromEnvironment()
    simulation.checksFalsePositives = false
    for (node, size) in sizes.enumerated() {
      var configuration = GossipConfiguration()
      configure(node, &configuration)
      simulation.add(name: "node-\(node)", generation: 1_000, configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
      if configuration.minorityWait != nil { simulation.checksLocks = false }
      try enter(node, majorityOf: size)
    }
    try run(6)
  }

  init(count: Int, _ configure: (Int, inout GossipConfiguration) -> Void = { _, _ in }) throws {
    try self.init(Array(repeating: nil, count: count), configure)
  }

  func enter(_ node: Int, _ other: LockScope? = nil, majorityOf size: Int? = nil) throws {
    var header = RingAnnouncement.Header(rules: 0, isReady: true)
    header.usesMajority = size != nil
    let value = RingAnnouncement(header, locks: []).encoded(sizeLimit: 100)
    let terms = RingTerms(drain: .seconds(10), majorityOf: size)
    let scope = other ?? scope
    try simulation.mutate(node) { try $0.joinRing(scope, terms, announcing: value, now: $1) }
  }

  /// Starts a node with `seeds`, which enters the ring unless it is a plain agent.
  @discardableResult
  func add(seeds: [Int], isAgent: Bool = false, generation: UInt64 = 2_000) throws -> Int {
    let node = simulation.add(name: "node-\(simulation.nodeIndices.count)", generation: generation)
    simulation.start(node, seeds: seeds.map { "\(simulation.endpoint(of: $0))" })
    if !isAgent { try enter(node) }
    return node
  }

  /// Starts a node that never votes.
  func addVisitor(seeds: [Int]) throws -> Int {
    let node = try add(seeds: seeds, isAgent: true)
    simulation.mutate(node) { $0.becomeVisitor(now: $1) }
    return node
  }

  /// Starts a new process on a node's host, which enters the ring.
  func restart(_ node: Int, seeds: [Int], generation: UInt64 = 900_000) throws {
    simulation.restart(node, generation: generation)
    simulation.start(node, seeds: seeds.map { "\(simulation.endpoint(of: $0))" })
    try enter(node)
  }

  /// Returns the sets of a node's roster.
  func voters(at node: Int) -> [[Int]] {
    let keys = simulation.nodeIndices.map { simulation.read($0) { engine, _ in engine.ownKey } }
    let sets = simulation.read(node) { engine, _ in engine.roster?.sets ?? [] }
    return sets.map { $0.voters.compactMap(keys.firstIndex) }
  }

  func release(at node: Int) { simulation.mutate(node) { $0.releaseLock(Self.lock, now: $1) } }

  func connectivity(at node: Int) -> Connectivity {
    simulation.read(node) { $0.connectivity(now: $1) }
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

  func leaseTerm(at node: Int) -> Range<Instant>? {
    simulation.read(node) { engine, _ in engine.leaseTerm(in: scope.id) }
  }

  func status(at node: Int) -> MajorityStatus {
    simulation.read(node) { $0.majorities(now: $1)[0] }
  }
}
