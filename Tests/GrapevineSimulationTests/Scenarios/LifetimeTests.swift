import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

/// Tests keys with a time to live whose owner is no longer there to delete them.
@Suite(.computing) struct LifetimeTests {
  /// Keys that last 4 s, 20 s and for ever, in turn.
  private func changes(count: Int, size: Int) -> [Change] {
    (0..<count).map {
      let timeToLive = [Duration.seconds(4), .seconds(20), nil][$0 % 3]
      return .set(key: "\($0)", value: Array(repeating: 1, count: size), timeToLive: timeToLive)
    }
  }

  private func keyCounts(_ simulation: Simulation, at readers: [Int]) -> Set<Int> {
    Set(readers.map { simulation.member(named: "node-1", at: $0)?.entries.count ?? -1 })
  }

  // The sizes take a push, several packets, pieces and a stream.
  @Test(arguments: [(3, 1), (600, 1), (3, 5_000), (3, 100_000)])
  func `a crashed owner's keys end in time, also for a newcomer`(count: Int, size: Int) throws {
    let simulation = Simulation.cluster(3, seed: 1)
    try simulation.run(for: .seconds(3))
    try simulation.update(1, changes(count: count, size: size))
    try simulation.run(for: .seconds(1))
    simulation.crash(1, .process)
    simulation.join(simulation.add(name: "late", configuration: GossipConfiguration()), to: 0)
    for (seconds, expected) in [(3, count), (2, count / 3 * 2), (16, count / 3)] {
      try simulation.run(for: .seconds(seconds))
      #expect(keyCounts(simulation, at: [0, 2, 3]) == [expected])
      let id = simulation.engine(at: 1).localID
      let preview = simulation.engine(at: 0).preview(of: id, limit: 4, sizeLimit: 1, rings: [])
      #expect(preview.count == expected)
      #expect((simulation.engine(at: 0).entry("0", of: "node-1") != nil) == (expected == count))
    }
  }

  @Test func `renewals send nothing, and the keys show again when their owner returns`() throws {
    let simulation = Simulation.cluster(3, seed: 1)
    func renew(for seconds: Int) throws {
      for _ in 0..<seconds {
        #expect(try simulation.update(1, changes(count: 3, size: 1)) == 3)
        try simulation.run(for: .seconds(1))
      }
    }
    try renew(for: 10)
    #expect(keyCounts(simulation, at: [0, 2]) == [3])
    simulation.isolate([1])
    try renew(for: 12)
    #expect(keyCounts(simulation, at: [0, 2]) == [2])
    simulation.healAll()
    try renew(for: 5)
    #expect(keyCounts(simulation, at: [0, 2]) == [3])
  }

  @Test func `a snapshot brings the times to live`() throws {
    var configuration = GossipConfiguration()
    (configuration.compactThreshold, configuration.tombstoneAge) = (1, .seconds(1))
    let simulation = Simulation.cluster(3, seed: 1, configuration: configuration)
    try simulation.set(1, "old", "")
    try simulation.run(for: .seconds(3))
    simulation.isolate([2])
    try simulation.update(1, [.delete(key: "old")] + changes(count: 3, size: 1))
    try simulation.run(for: .seconds(2))
    simulation.healAll()
    try simulation.run(for: .seconds(1))
    simulation.crash(1, .process)
    try simulation.run(for: .seconds(30))
    #expect(simulation.engine(at: 2).metrics.snapshotsIn == 1)
    #expect(keyCounts(simulation, at: [0, 2]) == [1])
  }
}
