import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// Tests clusters in three regions that are 80 ms apart.
@Suite(.computing) struct ZoneTests {
  private func formed(
    size: Int,
    configuration: GossipConfiguration = .lan,
    zone: (Int) -> String? = { Regions.zone(of: $0, among: 3) }
  ) throws -> Simulation {
    let simulation = Simulation(seed: 1, checking: .limits)
    simulation.regions = Regions(count: 3, latency: .fixed(.milliseconds(80)))
    simulation.checksFalsePositives = true
    for node in 0..<size {
      var configuration = configuration
      configuration.zone = zone(node)
      simulation.add(name: "\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(8))
    return simulation
  }

  @Test(.slow, arguments: [(500, 4), (5_000, 4), (50_000, 12)])
  func `a change crosses only a few times`(size: Int, copyLimit: Int) throws {
    let simulation = try formed(size: 36)
    let before = simulation.crossedBytes
    let version = try simulation.set(0, "key", String(repeating: "x", count: size))
    try simulation.run(for: .seconds(2))
    #expect(simulation.lacking(version, of: 0).isEmpty)
    #expect(2 * size...copyLimit * size * 3 / 2 ~= simulation.crossedBytes - before)
  }

  @Test(.slow, arguments: [3, 6, 12])
  func `zones add little traffic on a network without losses`(size: Int) throws {
    let packets = try [3, 0].map { count in
      let simulation = try formed(size: size) { Regions.zone(of: $0, among: count) }
      var before: Int = 0
      for step in 0..<500 {
        if step == 400 { before = simulation.sum(\.packetsOut) }
        try simulation.set(step % size, "key", "\(step)")
        try simulation.run(for: .milliseconds(50))
      }
      return simulation.sum(\.packetsOut) - before
    }
    #expect(packets[0] * 100 <= packets[1] * 125)
  }

  @Test(.slow, arguments: [1, 100])
  func `a flood of broadcasts enters each zone once`(count: Int) throws {
    let simulation = try formed(size: 18)
    let before = simulation.crossedBytes
    var deliveryCount: Int = 0
    simulation.eventHandler = { if case .message(.broadcast) = $0.event { deliveryCount += 1 } }
    for _ in 0..<count {
      try simulation.mutate(0) {
        try $0.broadcast(Array(repeating: 0, count: 1_000_000 / count), on: "t", now: $1)
      }
    }
    try simulation.run(for: .seconds(8))
    #expect(deliveryCount == 18 * count)
    #expect(simulation.crossedBytes - before < 3_000_000)
  }

  @Test(.slow, arguments: 1...3 as ClosedRange<UInt64>)
  func `a zone of slow members delays no other zone's broadcasts`(seed: UInt64) throws {
    let simulation = Simulation(seed: seed, checking: .limits)
    for node in 0..<10 {
      var configuration = GossipConfiguration()
      configuration.zone = node < 7 ? "healthy" : "slow"
      simulation.add(name: "\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(2))
    for node in 7..<10 { simulation.setBandwidth(node, bytesPerSecond: 120_000) }
    var deliveryCount: Int = 0
    simulation.eventHandler = {
      if $0.node < 7, case .message(.broadcast) = $0.event { deliveryCount += 1 }
    }
    for _ in 0..<30 {
      try simulation.mutate(0) {
        try $0.broadcast(Array(repeating: 0, count: 12_000), on: "t", now: $1)
      }
      try simulation.run(for: .milliseconds(10))
    }
    try simulation.run(for: .milliseconds(50))
    #expect(deliveryCount == 7 * 30)
  }

  /// Broadcasts 1,000 bytes from the first of two zones, which a link of 1 Mbit/s connects.
  ///
  /// - Returns: The longest delay in the sender's zone, and the fewest deliveries in the other one.
  private func broadcastOverThinLink(
    zoneSize: Int,
    every pause: Duration,
    count: Int,
    cutAt: Int? = nil
  ) throws -> (nearDelay: Duration, farCount: Int) {
    let simulation = Simulation(seed: UInt64(zoneSize), checking: .limits)
    for node in 0..<2 * zoneSize {
      var configuration = GossipConfiguration()
      configuration.zone = Regions.zone(of: node, among: 2)
      simulation.add(name: "\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(5))
    simulation.regions = Regions(count: 2, latency: .fixed(.milliseconds(10)), bandwidth: 125_000)
    simulation.conditions.lineQueueLimit = 70_000
    let far = simulation.nodeIndices.filter { $0 % 2 == 1 }
    var (counts, nearDelay) = (simulation.nodeIndices.map { _ in 0 }, Duration.zero)
    let start = simulation.now
    simulation.eventHandler = { observed in
      guard case .message(.broadcast) = observed.event else { return }
      let delay = Duration(observed.time.since(start)) - pause * counts[observed.node]
      if observed.node % 2 == 0 { nearDelay = max(nearDelay, delay) }
      counts[observed.node] += 1
    }
    for index in 0..<count {
      if index == cutAt {
        let cut = simulation.isolate(far)
        simulation.schedule(at: simulation.now + .milliseconds(1_500)) { $0.heal(cut) }
      }
      try simulation.mutate(0) {
        try $0.broadcast(Array(repeating: 0, count: 1_000), on: "t", now: $1)
      }
      try simulation.run(for: pause)
    }
    try simulation.run(for: .seconds(1))
    return (nearDelay, far.map { counts[$0] }.min() ?? 0)
  }

  @Test(.slow, arguments: [3, 6, 12])
  func `a zone behind a thin link catches up after a short cut`(size: Int) throws {
    let result = try broadcastOverThinLink(
      zoneSize: size,
      every: .milliseconds(20),
      count: 1_000,
      cutAt: 100
    )
    #expect(result.farCount == 1_000 && result.nearDelay < .milliseconds(500))
  }

  @Test(.slow, arguments: [6, 12, 24])
  func `a zone behind a full link delays no other zone, and uses that link well`(size: Int) throws {
    let result = try broadcastOverThinLink(zoneSize: size, every: .milliseconds(5), count: 2_000)
    #expect(result.nearDelay < .milliseconds(500) && result.farCount > 600)
  }

  @Test(arguments: [6, 12], [8, 3_000])
  func `no single member is needed for a change`(size: Int, valueSize: Int) throws {
    let simulation = try formed(size: size)
    for paused in 1..<size {
      simulation.pause(paused)
      let version = try simulation.set(0, "\(paused)", String(repeating: "x", count: valueSize))
      try simulation.run(for: .milliseconds(110))
      #expect(simulation.lacking(version, of: 0) == [paused])
      simulation.resume(paused)
      try simulation.run(for: .milliseconds(500))
    }
  }

  @Test func `without UDP, broadcasts go around a cut between two zones`() throws {
    var configuration = GossipConfiguration()
    configuration.sendsOverConnections = true
    let simulation = try formed(size: 18, configuration: configuration)
    let sides = (0..<2).map { Array(stride(from: $0, to: 18, by: 3)) }
    var deliveryCount: Int = 0
    simulation.eventHandler = { if case .message(.broadcast) = $0.event { deliveryCount += 1 } }
    simulation.partition(sides[0], from: sides[1])
    for sender in sides.joined() {
      try simulation.mutate(sender) { try $0.broadcast([1], on: "t", now: $1) }
    }
    try simulation.run(for: .seconds(15))
    #expect(deliveryCount == 12 * 18)
  }

  @Test func `a zone that has lost both copies gets a hint`() throws {
    let simulation = try formed(size: 12)
    let cut = simulation.partitionOneWay(from: [0], to: [1, 4, 7, 10])
    let version = try simulation.set(0, "key", "value")
    simulation.heal(cut)
    try simulation.run(for: .milliseconds(150))
    #expect(simulation.lacking(version, of: 0) == [1, 4, 7, 10])
    try simulation.run(for: .milliseconds(350))
    #expect(simulation.lacking(version, of: 0).isEmpty)
  }

  @Test(.slow, arguments: [("abc", 3, 0, 0), ("aba", 3, 3, 3), ("aba", 5, 0, 3), ("aaa", 5, 3, 3)])
  func `a majority in one zone gets a warning once no missing voter is expected to mend it`(
    zones: String,
    size: Int,
    earlyCount: Int,
    finalCount: Int
  ) throws {
    let simulation = try formed(size: 3) { String(Array(zones)[$0]) }
    let (scope, terms) = (LockScope(prefix: "test"), RingTerms(majorityOf: size))
    var warningCount: Int = 0
    simulation.eventHandler = { if case .detail(.crowdedZone) = $0.event { warningCount += 1 } }
    for node in 0..<3 {
      try simulation.mutate(node) {
        try $0.joinRing(scope, terms, announcing: voterAnnouncement, now: $1)
      }
    }
    try simulation.run(for: .seconds(55))
    #expect(warningCount == earlyCount)
    try simulation.run(for: .seconds(65))
    #expect(warningCount == finalCount)
  }

  @Test(arguments: [ZoneIndex.limit, ZoneIndex.limit + 1])
  func `a node ignores too many zones`(count: Int) throws {
    let simulation = try formed(size: count) { "zone-\($0)" }
    let before = simulation.traffic(of: 0).packetsOut
    let version = try simulation.set(0, "key", "value")
    #expect((simulation.traffic(of: 0).packetsOut - before <= count) == (count > ZoneIndex.limit))
    try simulation.run(for: .milliseconds(81))
    #expect(simulation.lacking(version, of: 0).isEmpty)
  }

  @Test(.slow) func `members without a zone keep up with a busy cluster`() throws {
    let simulation = try formed(size: 36) { $0 < 12 ? nil : Regions.zone(of: $0, among: 3) }
    for step in 0..<720 {
      try simulation.set(step % 36, "key", "\(step)")
      try simulation.run(for: .seconds(1) / 640)
    }
    try simulation.requireConvergence(within: .milliseconds(270))
  }

  @Test(.slow, arguments: [0, 640])
  func `zones keep writes near, and the loss of one is known in seconds`(rate: Int) throws {
    var cluster = OrdinaryCluster(
      seed: 1,
      size: 64,
      regionCount: 3,
      trip: .milliseconds(80),
      rate: rate
    )
    let trial = SurveyTrial(cluster)
    let report = try trial.run()
    #expect(report.nearDelay <= .milliseconds(35) && report.delay <= .milliseconds(200))
    let loss = try trial.loseRegion()
    #expect(try #require(loss.time) < .seconds(8))
    #expect(loss.wrongCount == 0)
    cluster.zoneCount = 0
    #expect(try SurveyTrial(cluster).run().crossingChangeBytes > 5 * report.crossingChangeBytes)
  }

  @Test(.slow) func `distant zones with packet loss declare nobody down`() throws {
    let simulation = try formed(size: 12, configuration: .wan)
    simulation.regions = Regions(count: 3, latency: .fixed(.milliseconds(600)))
    simulation.conditions.loss = .percent(2)
    try simulation.run(for: .seconds(Scale.pick(600, usual: 86_400, full: 86_400)))
    #expect(simulation.networkCounters.lost > 0 && simulation.sum(\.verdictsOut) == 0)
  }
}

extension Simulation {
  fileprivate var crossedBytes: Int {
    nodeIndices.reduce(0) { $0 + traffic(of: $1).crossingChangeBytes }
  }

  fileprivate func lacking(_ version: Version, of writer: Int) -> [Int] {
    nodeIndices.filter { engine(at: $0).version(of: "\(writer)") != version }
  }
}
