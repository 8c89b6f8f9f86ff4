import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Nodes with seeds look for their cluster.
@Suite(.computing) struct SearchTests {
  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  /// Starts a node for each list of seeds, and joins them; the nodes in `foreign` refuse the rest.
  private func start(
    _ seeds: [[Int]],
    stops: Bool = true,
    heeds: Bool = true,
    foreign: [Int] = [],
    silent: [Int] = []
  )
    throws
  {
    for node in seeds.indices {
      var configuration = GossipConfiguration()
      (configuration.stopsInMinority, configuration.label) = (
        stops, foreign.contains(node) ? "other" : nil
      )
      simulation.add(name: "node-\(node)", configuration: configuration)
    }
    for node in silent { simulation.pause(node) }
    for node in seeds.indices where !seeds[node].isEmpty {
      simulation.start(node, seeds: addresses(seeds[node]), joinsAtStart: heeds)
    }
    try simulation.run(for: .seconds(5))
  }

  private func addresses(_ nodes: [Int]) -> [String] {
    nodes.map { "\(simulation.endpoint(of: $0))" }
  }

  private var obstacles: [SearchObstacle?] {
    simulation.liveNodes.filter { simulation.state(of: $0) == .running }.map { node in
      simulation.read(node) { engine, now in
        #expect((engine.connectivity(now: now) == .searching) == (engine.searchObstacle != nil))
        return engine.searchObstacle
      }
    }
  }

  @Test func `only a seed founds a cluster, once it has tried the others`() throws {
    try start([[0, 1, 3], [0], [3], []], silent: [3])
    #expect(obstacles == [.untried, .unlisted, .untried])
    try simulation.run(for: .seconds(40))
    #expect(obstacles == [nil, nil, .silent])
    let more = addresses([2]) + ["unknown.test"]
    simulation.mutate(2) { _ = $0.beginJoinCall(more, .once, timeout: nil, now: $1) }
    try simulation.run(for: .seconds(5))
    #expect(obstacles == [nil, nil, .unresolved])
  }

  @Test(arguments: [true, false])
  func `a refusal outweighs the other members of the refused host`(stops: Bool) throws {
    try start([[], [0, 1], [0, 1], [1], [0, 1]], stops: stops, foreign: [1, 2, 3])
    #expect(obstacles == [nil, .refused, .refused, .blockedPeer, nil])
  }

  @Test(arguments: [true, false])
  func `nodes that list only each other form a cluster by default`(stops: Bool) throws {
    try start([[1], [0]], stops: stops)
    #expect(obstacles == (stops ? [.unlisted, .unlisted] : [nil, nil]))
  }

  @Test func `nodes that work despite a refusal are a cluster`() throws {
    try start([[], [0, 1, 2], [0, 1, 2]], stops: false, heeds: false, foreign: [0])
    #expect(obstacles == [nil, nil, nil])
  }

  @Test func `a visitor without the setting ends no search`() throws {
    try start([[1], [0]])
    simulation.start(simulation.add(name: "visitor"), seeds: addresses([0]))
    try simulation.run(for: .seconds(10))
    #expect(obstacles == [.unlisted, .unlisted, .unlisted])
  }

  @Test func `a seed that restarts in a minority founds no cluster`() throws {
    try start([[], [0], [0], [0], [0]])
    for node in 2...4 { simulation.crash(node) }
    try simulation.run(for: .seconds(20))
    simulation.crash(0, .process)
    simulation.restart(0, generation: 2)
    simulation.start(0, seeds: addresses([0, 1]))
    try simulation.run(for: .seconds(40))
    #expect(obstacles == [.blockedPeer, nil])
  }

  @Test(arguments: [true, false])
  func `a node without locks knows that it is in a minority`(stops: Bool) throws {
    try start([[], [0], [0]], stops: stops)
    for node in 1...2 { simulation.crash(node) }
    try simulation.run(for: .seconds(10))
    #expect(simulation.read(0) { $0.connectivity(now: $1) } == .minority)
    try simulation.run(for: .seconds(40))
    #expect(simulation.read(0) { $0.connectivity(now: $1) } == (stops ? .minority : .connected))
  }
}
