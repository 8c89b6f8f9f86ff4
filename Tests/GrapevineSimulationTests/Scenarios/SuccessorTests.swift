import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// A process starts under the name of one that is still in its drain period.
@Suite(.computing) struct SuccessorTests {
  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  private func start(generation: UInt64, through seed: Int) throws {
    for node in 0..<3 { simulation.add(name: "web-\(node)", generation: 5) }
    for node in 1..<3 { simulation.join(node, to: 0) }
    try simulation.run(for: .seconds(5))
    _ = try simulation.mutate(1) { try $0.beginLeaving(now: $1) }
    try simulation.run(for: .seconds(1))
    simulation.join(simulation.add(name: "web-1", generation: generation), to: seed)
  }

  @Test(arguments: [4, 9], [0, 1])
  func `it waits for the name, and takes no lock meanwhile`(generation: UInt64, seed: Int) throws {
    try start(generation: generation, through: seed)
    let lock = LockID(rawValue: 1)
    simulation.mutate(3) { $0.claimInTestRing(lock, now: $1) }
    try simulation.run(for: .seconds(25))
    #expect(simulation.holders(of: lock) == [] && simulation.isMember(1))
    simulation.leave(1)
    simulation.addSeeds(3, [0])
    try simulation.run(for: .seconds(0.1))
    simulation.crash(1, .process)
    try simulation.run(for: .seconds(15))
    #expect(simulation.holders(of: lock) == [3])
    #expect(simulation.read(0) { engine, _ in engine.liveMemberCount } == 3)
  }

  @Test func `its call waits beyond the timeout, although it has heard of other members`() throws {
    try start(generation: 9, through: 0)
    var results: [JoinResult] = []
    simulation.eventHandler = {
      if case .joining(.finish(let result, _)) = $0.event { results.append(result) }
    }
    let seeds: [String] = ["\(simulation.endpoint(of: 0))"]
    let mode: JoinMode = .retrying(heedsRefusals: true, endsAtFirstAnswer: false)
    _ = simulation.mutate(3) { $0.beginJoinCall(seeds, mode, timeout: .seconds(4), now: $1) }
    try simulation.run(for: .seconds(10))
    #expect(simulation.engine(at: 3).liveMemberCount > 1 && results.isEmpty)
    simulation.leave(1)
    try simulation.run(for: .seconds(5))
    #expect(results == [.connected(["web-0"], [])])
  }

  @Test func `a leaving newcomer yields to a member that stays`() throws {
    for name in ["seed", "web"] { simulation.add(name: name) }
    simulation.join(1, to: 0)
    try simulation.run(for: .seconds(5))
    simulation.add(name: "web", generation: 9)
    _ = try simulation.mutate(2) { try $0.beginLeaving(now: $1) }
    simulation.join(2, to: 0)
    try simulation.run(for: .seconds(5))
    #expect(simulation.isMember(1) && !simulation.isMember(2))
  }

  @Test func `a leaving process yields although another cluster has accepted it`() throws {
    for name in ["seed", "web", "other"] { simulation.add(name: name) }
    simulation.join(1, to: 0)
    simulation.join(simulation.add(name: "web", generation: 9), to: 2)
    try simulation.run(for: .seconds(5))
    simulation.crash(2, .process)
    _ = try simulation.mutate(3) { try $0.beginLeaving(now: $1) }
    simulation.join(3, to: 0)
    try simulation.run(for: .seconds(5))
    #expect(simulation.isMember(1) && !simulation.isMember(3))
  }

  /// Starts a leaving process and its successor, which are both alone.
  private func startAlone(generation: UInt64) throws {
    simulation.add(name: "web", generation: 5)
    _ = try simulation.mutate(0) { try $0.beginLeaving(now: $1) }
    simulation.add(name: "web", generation: generation)
    try simulation.run(for: .seconds(5))
  }

  @Test func `it keeps the name if the leaving process joins it`() throws {
    try startAlone(generation: 9)
    simulation.join(0, to: 1)
    try simulation.run(for: .seconds(5))
    #expect(!simulation.isMember(0) && simulation.isMember(1))
  }

  @Test func `heartbeats alone settle which process keeps an identity`() throws {
    try startAlone(generation: 5)
    simulation.addSeeds(1, [0])
    try simulation.run(for: .seconds(5))
    #expect(!simulation.isMember(0) && simulation.isMember(1))
  }

  @Test(.slow) func `its join ends if the other process never leaves`() throws {
    try start(generation: 9, through: 0)
    var outcomes: [JoinOutcome] = []
    simulation.eventHandler = {
      if case .joinFinished(_, let outcome) = $0.event { outcomes.append(outcome) }
    }
    try simulation.run(for: .seconds(299))
    #expect(outcomes == [])
    try simulation.run(for: .seconds(40))
    #expect(outcomes == [.failed(.busy)])
  }
}
