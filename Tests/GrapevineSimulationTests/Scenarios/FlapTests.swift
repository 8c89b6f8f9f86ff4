import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// A member that any path reaches stays live, and a member that was cut off recovers.
@Suite(.slow, .computing) struct FlapTests {
  private static let minutes = Scale.pick(2, full: 30)
  private static let count = Scale.pick(11, full: 23)

  /// Creates a cluster of `count` nodes plus the node under test, which comes last.
  private static func cluster(_ count: Int, seed: UInt64) throws -> (Simulation, Watch) {
    let (simulation, watch) = try Simulation.settled(count + 1, seed: seed)
    simulation.checksFalsePositives = false
    return (simulation, watch)
  }

  /// Expects that every node reads a new key of every other one, and lists it as live.
  private static func expectCurrent(_ simulation: Simulation, within limit: Duration) throws {
    for node in simulation.nodeIndices { try simulation.set(node, "now", "\(simulation.now)") }
    try simulation.requireConvergence(within: limit)
    #expect(simulation.agree(Array(simulation.nodeIndices)))
  }

  @Test(arguments: Scale.pick([(1, 11)], full: [(1, 23), (2, 23), (3, 23), (1, 5)]))
  func `a host that few members can reach stays live`(reaching: Int, count: Int) throws {
    let (simulation, watch) = try Self.cluster(count, seed: 1_401)
    simulation.partition([count], from: Array(reaching..<count))
    try simulation.run(for: .seconds(60 * Self.minutes))
    #expect(watch.downs.isEmpty)
    try Self.expectCurrent(simulation, within: .seconds(10))
  }

  @Test(arguments: Scale.pick([8], full: [3, 8, 30]))
  func `a hub keeps its branches, and gets them back after a cut`(count: Int) throws {
    let (simulation, watch) = try Self.cluster(count, seed: 1_408)
    for node in 2...count { simulation.partition([node], from: Array(1..<node)) }
    try simulation.run(for: .seconds(60))
    #expect(watch.downs.isEmpty)
    for node in [count, 0] {
      try Self.expectCurrent(simulation, within: .seconds(10))
      let cut = simulation.isolate([node])
      try simulation.run(for: .seconds(20))
      simulation.heal(cut)
      try simulation.run(for: .seconds(40))
    }
    try Self.expectCurrent(simulation, within: .seconds(10))
  }

  @Test func `a chain of four hosts stays together, and carries broadcasts`() throws {
    let (simulation, watch) = try Self.cluster(3, seed: 1_409)
    simulation.partition([0], from: [2, 3])
    simulation.partition([1], from: [3])
    try simulation.run(for: .seconds(60 * Self.minutes))
    #expect(watch.downs.isEmpty)
    var count: Int = 0
    simulation.eventHandler = { if case .message(.broadcast) = $0.event { count += 1 } }
    try simulation.mutate(0) { try $0.broadcast([1], on: "t", now: $1) }
    try simulation.run(for: .seconds(5))
    #expect(count == 4)
  }

  @Test func `branches that keep asking each other through a hub stay current`() throws {
    let (simulation, _) = try Self.cluster(8, seed: 1_411)
    for node in 2...8 { simulation.partition([node], from: Array(1..<node)) }
    // These waits never end, and their relayed requests leave no member silent.
    for node in 1...8 {
      simulation.mutate(node) { _ = $0.beginReplicationWait(upTo: .max, deadline: .never, now: $1) }
    }
    for _ in 0..<3 {
      try simulation.run(for: .seconds(10))
      try Self.expectCurrent(simulation, within: .seconds(3))
    }
  }

  @Test func `a host that can send to only one member stays live`() throws {
    let (simulation, watch) = try Self.cluster(Self.count, seed: 1_402)
    _ = simulation.partitionOneWay(from: [Self.count], to: Array(1..<Self.count))
    try simulation.run(for: .seconds(60 * Self.minutes))
    #expect(watch.downs.isEmpty && !simulation.engine(at: Self.count).isMute)
  }

  @Test func `a host that can send to nobody knows that it is mute`() throws {
    let (simulation, _) = try Self.cluster(Self.count, seed: 1_410)
    let cut = simulation.partitionOneWay(from: [Self.count], to: Array(0..<Self.count))
    try simulation.run(for: .seconds(10))
    #expect(simulation.nodeIndices.filter { simulation.engine(at: $0).isMute } == [Self.count])
    simulation.heal(cut)
    try simulation.run(for: .seconds(5))
    #expect(!simulation.engine(at: Self.count).isMute && simulation.agree(Array(0...Self.count)))
  }

  @Test func `a host that can send to all members but hears only one stays live`() throws {
    let (simulation, watch) = try Self.cluster(Self.count, seed: 1_403)
    _ = simulation.partitionOneWay(from: Array(1..<Self.count), to: [Self.count])
    try simulation.run(for: .seconds(60 * Self.minutes))
    let id = simulation.engine(at: Self.count).localID
    for node in 0..<Self.count { #expect(watch.count(.down(id), at: node) == 0, "at \(node)") }
  }

  @Test func `a node that was isolated only once recovers within 3 seconds`() throws {
    for length in Scale.pick([50], full: [5, 50, 200]) {
      let (simulation, _) = try Self.cluster(Self.count, seed: 1_404)
      simulation.isolate([Self.count])
      try simulation.run(for: .seconds(length))
      simulation.healAll()
      let time = try simulation.time(within: .seconds(10)) { $0.agree(Array(0...Self.count)) }
      #expect(try #require(time) <= .seconds(3), "after \(length) s")
    }
  }

  @Test func `a cluster that is split in half repeatedly recovers each time`() throws {
    let (simulation, _) = try Self.cluster(9, seed: 1_405)
    for _ in 0..<6 {
      let cut = simulation.partition(Array(0..<5), from: Array(5..<10))
      try simulation.run(for: .seconds(20))
      simulation.heal(cut)
      let time = try simulation.time(within: .seconds(20)) { $0.agree(Array(0..<10)) }
      #expect(try #require(time) <= .seconds(5))
    }
  }

  @Test func `all members recover after each of several total network outages`() throws {
    for count in [2, 8] {
      let (simulation, _) = try Self.cluster(count - 1, seed: 1_406)
      for _ in 0..<6 {
        for node in 1..<count { simulation.partition([node], from: Array(0..<node)) }
        try simulation.run(for: .seconds(20))
        simulation.healAll()
        let time = try simulation.time(within: .seconds(30)) { $0.agree(Array(0..<count)) }
        #expect(try #require(time) <= .seconds(20))
      }
    }
  }

  @Test func `a host that one member reaches adds less than 200 percent to idle traffic`() throws {
    let (simulation, _) = try Self.cluster(Self.count, seed: 1_407)
    func packetCount(of duration: Duration) throws -> Int {
      let before = simulation.sum(\.packetsOut)
      try simulation.run(for: duration)
      return simulation.sum(\.packetsOut) - before
    }
    let idle = try packetCount(of: .seconds(60))
    simulation.partition([Self.count], from: Array(1..<Self.count))
    try simulation.run(for: .seconds(120))
    let fenced = try packetCount(of: .seconds(60))
    #expect(fenced - idle < idle * 2)
  }
}
