import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Tests that no reader sees a part of an update.
@Suite(.computing) struct AtomicUpdateTests {
  private let simulation: Simulation = .cluster(4, seed: 1)

  init() throws {
    simulation.checksFalsePositives = false
    try simulation.run(for: .seconds(3))
  }

  private func replaceRoutes(with byte: UInt8) throws {
    let value = [UInt8](repeating: byte, count: 100)
    try simulation.update(0, (0..<100).map { .set(key: "route/\($0)", value: value) })
  }

  /// Returns the different values that a node shows for the routes.
  private func routes(at node: Int) -> Set<UInt8?> {
    let member = simulation.member(named: "node-0", at: node)
    return Set((0..<100).map { member?["route/\($0)"]?.first })
  }

  @Test func `a writer that crashes in the middle leaves the old state`() throws {
    try replaceRoutes(with: 1)
    try simulation.requireConvergence(within: .seconds(5))
    try simulation.run(for: .seconds(2))
    // The writer's line drops the end of the burst.
    simulation.conditions.lineQueueLimit = 10_000
    simulation.setBandwidth(0, bytesPerSecond: 1_000_000)
    try replaceRoutes(with: 2)
    let key = simulation.engine(at: 0).ownKey
    simulation.isolate([0])
    try simulation.run(for: .seconds(10))
    #expect(101..<200 ~= simulation.engine(at: 1).version(of: key) ?? 0)
    for node in 1..<4 { #expect(routes(at: node) == [1]) }
    simulation.healAll()
    try simulation.requireConvergence(within: .seconds(30))
    for node in 1..<4 { #expect(routes(at: node) == [2]) }
  }

  @Test(.slow) func `an overloaded reader goes from one whole update to a later one`() throws {
    simulation.setBandwidth(3, bytesPerSecond: 50_000)
    var seen: Set<UInt8?> = []
    for round in 1...200 as ClosedRange<UInt8> {
      try replaceRoutes(with: round)
      try simulation.run(for: .milliseconds(100))
      try #require(routes(at: 3).count == 1)
      seen.formUnion(routes(at: 3))
    }
    #expect(seen.count >= 10)
  }
}
