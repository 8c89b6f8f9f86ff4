import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// Flap damping: a partly reachable member doesn't flap, and a fully reachable one recovers.
@Suite(.computing) struct FlapTests {
  private static let minutes = Scale.pick(2, full: 30)
  private static let count = Scale.pick(11, full: 23)

  /// Creates a cluster of `count` nodes plus the node under test, which comes last.
  private static func cluster(_ count: Int, seed: UInt64) throws -> (Simulation, Watch) {
    let (simulation, watch) = try Simulation.settled(count + 1, seed: seed)
    simulation.checksFalsePositives = false
    return (simulation, watch)
  }

  /// Expects that the last node stays down without flapping.
  ///
  /// Every other node must have reported it down one to three times, must not list it as live now,
  /// and must not have reported any other member down.
  private static func expectCalm(_ simulation: Simulation, _ watch: Watch) {
    let last = simulation.nodeIndices.count - 1
    let id = simulation.engine(at: last).localID
    for node in 0..<last {
      #expect(1...3 ~= watch.count(.down(id), at: node), "at \(node)")
      #expect(simulation.engine(at: node).status(of: MemberKey(id))?.state != .alive)
    }
    let others = watch.downs.filter { $0.node != last && $0.event.member != id }
    #expect(others.isEmpty, "\(others.prefix(3))")
  }

  @Test(
    arguments: Scale.pick([(1, 11)], full: [(1, 23), (2, 23), (3, 23), (1, 5), (1, 60)])
  )
  func `a host that few members can reach is declared down and stays down`(
    reaching: Int,
    count: Int
  ) throws {
    let (simulation, watch) = try Self.cluster(count, seed: 1_401)
    let cut = simulation.partition([count], from: Array(reaching..<count))
    try simulation.run(for: .seconds(60 * Self.minutes))
    Self.expectCalm(simulation, watch)
    // Once its firewall is fixed, the host recovers as soon as it notices.
    simulation.heal(cut)
    let time = try simulation.time(within: .seconds(20)) { $0.agree(Array(0...count)) }
    #expect(time != nil)
  }

  @Test func `a host that can't send to most members is declared down and stays down`()
    throws
  {
    let (simulation, watch) = try Self.cluster(Self.count, seed: 1_402)
    _ = simulation.partitionOneWay(from: [Self.count], to: Array(1..<Self.count))
    try simulation.run(for: .seconds(60 * Self.minutes))
    Self.expectCalm(simulation, watch)
  }

  /// This fails for about one seed in twenty, where the damped host's refutation comes too late.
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

  @Test func `a host that stays down adds less than 125 percent to idle traffic`() throws {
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
    #expect(fenced - idle < idle * 5 / 4)
  }
}
