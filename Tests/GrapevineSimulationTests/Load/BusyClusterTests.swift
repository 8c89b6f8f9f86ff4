import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// Tests replication while members write steadily on links with room to spare.
@Suite(.computing) struct BusyClusterTests {
  @Test(.slow) func `64 members that write ten times a second share their packets`() throws {
    var load = WriteLoad()
    load.size = 64
    let report = try load.run(seed: 1)
    #expect(report.packets <= 300 && report.bytes <= 70_000)
    #expect(report.busiestNodeBytes <= 2 * report.bytes)
    #expect(report.staleness.percentile(99) <= 50 && report.settlingTime != nil)
  }

  @Test(.slow, arguments: [20, 160])
  func `a small cluster keeps the budget for packets under loss`(rate: Int) throws {
    var load = WriteLoad()
    (load.size, load.writerCount, load.rate, load.seconds) = (8, 4, rate, 20)
    load.conditions.loss = .percent(2)
    #expect(try load.run(seed: 1).packets <= 300)
  }

  @Test(.slow) func `one busy writer sends no more than a few times what the others do`() throws {
    var load = WriteLoad()
    (load.size, load.writerCount, load.rate, load.valueSize) = (16, 1, 100, 1_000)
    let report = try load.run(seed: 1)
    #expect(report.busiestNodeBytes <= 5 * load.writtenBytes)
    #expect(report.bytes <= load.writtenBytes * 5 / 2)
  }

  @Test(.slow) func `a fast writer of small values doesn't send each to every member`() throws {
    var load = WriteLoad()
    (load.size, load.writerCount, load.rate, load.valueSize) = (30, 1, 100, 100)
    #expect(try load.run(seed: 1).busiestNodeBytes <= 200_000)
  }

  @Test func `steady writes take one copy after a clean run, and two again after losses`() throws {
    var load = WriteLoad()
    (load.size, load.rate, load.seconds) = (8, 4, 10)
    var totals: [Int] = [0]
    let report = try load.run(seed: 1) { simulation in
      totals.append(simulation.sum(\.pushPacketsOut))
      if totals.count == 8 { simulation.conditions.loss = .percent(2) }
    }
    let copies = zip(totals.dropFirst(), totals).map { ($0 - $1) / (8 * 4 * 7) }
    #expect(copies[3] >= 2 && copies[6] == 1 && copies[9] >= 2, "\(copies)")
    #expect(report.staleness.percentile(99) <= 66)
  }

  @Test func `pieces on their way aren't pulled`() throws {
    var load = WriteLoad()
    (load.size, load.writerCount, load.rate, load.valueSize, load.seconds) = (10, 1, 8, 6_000, 2)
    load.conditions.latency = .fixed(.milliseconds(20))
    var counts: [Int] = []
    _ = try load.run(seed: 1) { counts.append($0.sum(\.pullsOut)) }
    #expect(counts.count == 2 && counts.first == counts.last)
  }

  @Test(.slow) func `changes on their way cause no fallback streams on long paths`() throws {
    var load = WriteLoad()
    (load.size, load.rate, load.seconds) = (32, 2, 20)
    load.conditions.latency = .uniform(.milliseconds(36) ... .milliseconds(44))
    var counts: [Int] = []
    _ = try load.run(seed: 1) { counts.append($0.sum(\.streamFallbacks)) }
    #expect(counts.count == 20 && counts.first == counts.last)
  }

  @Test(.slow) func `without pushes, all members of a large cluster take turns`() throws {
    var load = WriteLoad()
    (load.size, load.seconds) = (150, 5)
    load.configuration.push = .off
    #expect(try load.run(seed: 1).staleness.percentile(100) <= 3_000)
  }

  @Test(arguments: 0..<5)
  func `a killed process and a leaving member are known at once beside busy writers`(round: Int)
    throws
  {
    let simulation = try Simulation.formed(size: 4)
    try simulation.write(for: 700 + 90 * round)
    _ = try simulation.mutate(2) { try $0.beginLeaving(now: $1) }
    simulation.crash(3, .process)
    try simulation.run(for: .milliseconds(12))
    #expect(simulation.member(named: "2", at: 0)?.isLeaving == true)
    try simulation.write(for: 30)
    #expect((0..<3).allSatisfy { simulation.member(named: "3", at: $0)?.isDown == true })
  }

  @Test(arguments: 0..<4) func `writes get past a collector whose host has died`(victim: Int) throws
  {
    let simulation = try Simulation.formed(size: 4)
    try simulation.write(for: 400)
    simulation.crash(victim)
    // The dead member is the collector within a few turns, and isn't suspected yet.
    try simulation.write(for: 1_000)
    try simulation.run(for: .milliseconds(150))
    for writer in simulation.liveNodes {
      let versions = simulation.liveNodes.map { simulation.engine(at: $0).version(of: "\(writer)") }
      #expect(Set(versions).count == 1)
    }
  }

  @Test func `a wait for replication doesn't wait for a collector`() throws {
    let simulation = try Simulation.formed(size: 4)
    try simulation.write(for: 500)
    let version = try simulation.set(1, "key", "value")
    let ticket = simulation.mutate(1) {
      $0.beginReplicationWait(upTo: version, deadline: .never, now: $1)
    }
    try simulation.run(for: .milliseconds(8))
    #expect(
      simulation.events(of: 1).contains { $0.event == .replicationFinished(ticket, missing: []) }
    )
  }

  @Test(arguments: [1, 5_000])
  func `members with smaller packets pass on the changes of one with larger packets`(size: Int)
    throws
  {
    var large = GossipConfiguration()
    large.maximumPacketSize = 4_000
    let simulation = try Simulation.formed(size: 12)
    let writer = simulation.add(name: "large", configuration: large)
    simulation.join(writer, to: 0)
    try simulation.run(for: .seconds(1))
    for round in 0..<5 {
      try simulation.set(writer, "key", String(repeating: "\(round)", count: 2_500 + size))
      try simulation.requireConvergence(within: .milliseconds(3))
      try simulation.run(for: .milliseconds(10))
    }
  }

  @Test func `a member that leaves a busy cluster delivers its last write`() throws {
    let simulation = try Simulation.formed(size: 4)
    try simulation.write(for: 500)
    try simulation.set(1, "last", "word")
    simulation.leave(1)
    simulation.crash(1)
    try simulation.run(for: .milliseconds(5))
    #expect([0, 2, 3].allSatisfy { simulation.engine(at: $0).entry("last", of: "1") != nil })
  }
}

extension Simulation {
  /// Returns a cluster whose members are named by their numbers, and have been idle for a while.
  static func formed(size: Int) throws -> Simulation {
    let simulation = Simulation(seed: 1, checking: .limits)
    for node in 0..<size {
      simulation.add(name: "\(node)")
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(5))
    return simulation
  }

  /// Makes each live member write every 10 ms.
  func write(for milliseconds: Int) throws {
    for _ in 0..<milliseconds / 10 {
      for node in liveNodes {
        try set(node, "load", "\(now.nanoseconds)" + String(repeating: " ", count: 100))
      }
      try run(for: .milliseconds(10))
    }
  }
}
