import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// Tests the promise on delay, on links that are never full.
@Suite(.slow, .computing) struct OrdinaryClusterTests {
  @Test(arguments: OrdinaryCluster.Trouble.allCases, [(80, 0), (400, 0), (400, 20)])
  func `no member in trouble delays the others`(
    trouble: OrdinaryCluster.Trouble,
    load: (rate: Int, lossPerMille: Int)
  ) throws {
    var cluster = OrdinaryCluster(seed: 1, sizeLimit: 8)
    (cluster.size, cluster.writerCount, cluster.valueSize, cluster.broadcastRate) = (8, 4, 8, 0)
    (cluster.trip, cluster.jitterPercent, cluster.regionCount) = (.milliseconds(30), 50, 1)
    (cluster.rate, cluster.lossPerMille) = load
    cluster.zoneCount = 0
    (cluster.trouble, cluster.pause) = (trouble, .milliseconds(950))
    let report = try SurveyTrial(cluster).run()
    #expect(report.delay >= cluster.trip / 2 && !report.isLate && !report.isOverBudget)
    #expect(report.detachmentCount == 0 && report.hasConverged)
  }

  @Test(arguments: [20_270_117, 94_200_419])
  func `a row of distant neighbors detaches nobody`(seed: UInt64) throws {
    let report = try SurveyTrial(OrdinaryCluster(seed: seed, sizeLimit: 64).onBadDay).run()
    #expect(report.detachmentCount == 0 && report.hasConverged)
  }

  @Test func `a write to a neighbor doesn't cross to another region`() throws {
    let simulation = try Simulation.formed(size: 8)
    let far = LinkRule(latency: .fixed(.milliseconds(80)))
    for node in 6..<8 { simulation.setLinks(of: node, far) }
    for step in 0..<600 {
      let version = try simulation.set(step % 6, "key", "\(step)")
      try simulation.run(for: .milliseconds(12))
      #expect(simulation.engine(at: (step + 1) % 6).version(of: "\(step % 6)") == version)
    }
  }

  @Test func `large writes that bunch are pushed, and need no further round trip`() throws {
    let simulation = try Simulation.formed(size: 4)
    simulation.conditions.latency = .fixed(.milliseconds(80))
    let value = String(repeating: "x", count: 6_000)
    let versions = try (0..<5).map { try simulation.set(0, "\($0)", value) }
    try simulation.run(for: .milliseconds(210))
    for node in 1..<4 { #expect(simulation.engine(at: node).version(of: "0") == versions.last) }
  }

  /// The pulls of a detached node carry less than this load on such a long path.
  @Test(arguments: [true, false])
  func `a member catches up after a pause, and after its link was full`(isPause: Bool) throws {
    var load = WriteLoad()
    (load.size, load.writerCount, load.rate, load.seconds) = (6, 5, 120, 20)
    (load.valueSize, load.keyCount) = (1_000, 1_000)
    load.conditions.latency = .fixed(.milliseconds(40))
    load.conditions.lineQueueLimit = 29_000
    var second = 0
    let report = try load.run(seed: 1) { simulation in
      second += 1
      if !isPause { simulation.setBandwidth(5, bytesPerSecond: second < 5 ? 125_000 : nil) }
      if isPause, second == 3 { simulation.pause(5) }
      if isPause, second == 4 { simulation.resume(5) }
    }
    #expect(try #require(report.settlingTime) <= .milliseconds(200))
    #expect(report.detachmentCount == (isPause ? 0 : 1))
  }
}
