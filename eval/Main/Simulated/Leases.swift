internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import GrapevineTrials

/// Measures what default locks cost an idle cluster, and how soon they fail over.
struct Leases {
  private let simulation: Simulation
  private let ring: Range<Int>
  private let scope: LockScope = LockScope(prefix: "leases")
  private let lock: LockID = LockID(prefix: "leases", key: "leader")

  /// The most members in the large ring.
  private static var ringLimit: Int { 256 }
  private static let rows: [(title: String, field: String)] = [
    ("bytes per second of a voter", "voter_bytes_per_s"),
    ("  of another member of the ring", "member_bytes_per_s"),
    ("  of another node", "other_bytes_per_s"),
    ("ms until the next holder, after a kill", "kill_ms"),
    ("  after a dead host", "dead_host_ms"),
  ]

  static func run(_ measurement: Measurement) throws -> Outcome {
    let sizes = [0, 3, min(measurement.options.nodes, ringLimit)]
    let results = try sizes.map { size in
      measurement.progress.report("a ring of \(size)")
      return try CommandError.explaining("the simulator found a violated invariant") {
        try Leases(ringSize: size, measurement.options).measure()
      }
    }
    var outcome = Outcome()
    let cells = rows.map { row in [row.title] + results.map { $0[row.field]?.fixed(0) ?? "" } }
    outcome.lines = TextTable.lines([["members in the ring"] + sizes.map { "\($0)" }] + cells)
    outcome.add(["results": results])
    return outcome
  }

  private init(ringSize: Int, _ options: Options) throws {
    (simulation, ring) = (SimulatedCluster(options, seed: options.seed).simulation, 0..<ringSize)
    simulation.eventHandler = nil
    for node in 0..<options.nodes {
      simulation.add(name: "node-\(node)")
      if node > 0 { simulation.join(node, to: 0) }
      try simulation.run(for: .milliseconds(20))
    }
    let header = RingAnnouncement.Header(rules: 0, isReady: true)
    let value = RingAnnouncement(header, locks: []).encoded(sizeLimit: 100)
    for node in ring {
      try simulation.mutate(node) { try $0.joinRing(scope, announcing: value, now: $1) }
    }
    try simulation.run(for: .seconds(40))
  }

  private func measure() throws -> JSON {
    let before = simulation.nodeIndices.map(bytes)
    try simulation.run(for: .seconds(20))
    let keys = simulation.read(0) { engine, _ in engine.roster?.voters ?? [] }
    let voters = simulation.nodeIndices.filter {
      simulation.read($0) { engine, _ in keys.contains(engine.ownKey) }
    }
    func rate(_ nodes: [Int]) -> Int? {
      nodes.isEmpty ? nil : nodes.reduce(0) { $0 + bytes(of: $1) - before[$1] } / nodes.count / 20
    }
    let rest = simulation.nodeIndices.filter { !voters.contains($0) }
    let rates = [voters, rest.filter(ring.contains), rest.filter { !ring.contains($0) }].map(rate)
    let times = ring.isEmpty ? nil : (kill: try failOver(0, .process), host: try failOver(1, .host))
    return [
      "ring": ring.count, "voter_bytes_per_s": rates[0], "member_bytes_per_s": rates[1],
      "other_bytes_per_s": rates[2], "kill_ms": times?.kill, "dead_host_ms": times?.host,
    ]
  }

  private func bytes(of node: Int) -> Int {
    let traffic = simulation.traffic(of: node)
    return traffic.packetBytesOut + 28 * traffic.packetsOut + traffic.streamBytesOut
  }

  /// Ends a holder, and returns the milliseconds until the next node has the lock.
  private func failOver(_ holder: Int, _ kind: CrashKind) throws -> Double {
    _ = try claim(at: holder)
    try simulation.run(for: .seconds(5))
    simulation.crash(holder, kind)
    return try claim(at: holder + 1).milliseconds
  }

  private func claim(at node: Int) throws -> Duration {
    let start = simulation.now
    simulation.mutate(node) { $0.claimLock(lock, in: scope.id, now: $1) }
    while simulation.read(node, { engine, _ in engine.lockEpoch(of: lock) }) == nil {
      guard simulation.now < start + .seconds(30) else {
        throw CommandError("no node got the lock")
      }
      try simulation.run(for: .milliseconds(1))
    }
    return simulation.now.duration(since: start)
  }
}
