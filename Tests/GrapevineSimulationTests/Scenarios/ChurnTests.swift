import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Former members slow down neither an idle cluster nor the healing of a partition.
@Suite(.computing) struct ChurnTests {
  private static func crash(_ worker: Int) -> ChurnCluster.Ending {
    worker % 3 == 0 ? .hostCrash : .crash
  }

  private static func work(_ engine: inout Engine, _ now: Instant) {
    try? engine.broadcast([1], on: "t", now: now)
    _ = try? engine.call(.ask, [1], on: "q", to: ["node-1"], deadline: now + .seconds(5), now: now)
    engine.claimInTestRing(LockID(prefix: "p", key: "k"), now: now)
  }

  @Test(.slow, arguments: [(1, 1_000), (1, 10), (50, 1_000)])
  func `Channels, traffic and memory return to idle after churn`(batch: Int, nameCount: Int) throws
  {
    var configuration = GossipConfiguration()
    configuration.memberTombstoneLifetime = .seconds(3_000)
    let cluster = try ChurnCluster(3, configuration: configuration)
    /// Returns the bytes for tombstones and dormant channels, and the bytes for everything else.
    func sizes() -> (records: Int, others: Int) {
      var sizes = storageSizes(of: cluster.simulation.engine(at: 1))
      // The dead hosts outnumber the nodes, which must remember that they may be a minority.
      #expect(sizes.removeValue(forKey: ".minority.losses") ?? 0 < 200 * 80)
      let records = sizes.filter {
        $0.key.hasPrefix(".node.tombstones") || $0.key.hasPrefix(".messaging.dormant")
      }
      let size = records.values.reduce(0, +)
      return (size, sizes.values.reduce(0, +) - size)
    }
    try cluster.simulation.run(for: .seconds(1_200))
    let (packets, before) = (try cluster.packetCount(in: 600), sizes())
    try cluster.churn(
      200,
      batch: batch,
      through: [0, 1, 2],
      ending: { ChurnCluster.Ending.allCases[$0 % 3] },
      name: { "worker-\($0 % nameCount)" },
      work: Self.work
    )
    try cluster.simulation.run(for: .seconds(1_200))
    // Each round visits the open channels.
    #expect(cluster.simulation.engine(at: 1).messageMetrics.channelCount == 0)
    #expect(try cluster.packetCount(in: 600) < packets * 106 / 100)
    // Tables with a small fixed limit keep their capacity.
    #expect(sizes().others < before.others + 32_000)
    #expect(sizes().records < 200 * 512)
    try cluster.simulation.run(for: .seconds(1_300) + Duration(DormantChannels.sweepPeriod))
    #expect(sizes().records < 4_000)
  }

  @Test(.slow) func `Traffic to a dead seed fades`() throws {
    let cluster = try ChurnCluster(3)
    try cluster.simulation.run(for: .seconds(1_200))
    let before = cluster.simulation.networkCounters.noReceiver
    let packets = try cluster.packetCount(in: 640)
    #expect(packets / 40...packets / 30 ~= cluster.simulation.networkCounters.noReceiver - before)
  }

  @Test(.slow, arguments: [(0, 0, 3_600), (100, 0, 90), (200, 200, 3_600)], [2, 6])
  func `A split heals within half a minute despite crashes before and during it`(
    split: (crashesBefore: Int, crashesDuring: Int, seconds: Int),
    size: Int
  ) throws {
    let cluster = try ChurnCluster(size)
    let hosts = [0, size - 1]
    try cluster.churn(split.crashesBefore, batch: 5, through: hosts, ending: Self.crash)
    cluster.split(after: size / 2)
    try cluster.simulation.run(for: .seconds(split.seconds / 2))
    try cluster.churn(split.crashesDuring, batch: 5, through: hosts, ending: Self.crash)
    try cluster.simulation.run(for: .seconds(split.seconds / 2))
    #expect(try cluster.secondsToMerge() <= 30)
  }

  @Test(.slow) func `A split heals although later crashes have evicted its tombstones`() throws {
    var configuration = GossipConfiguration()
    configuration.memberTombstoneLimit = 8
    let cluster = try ChurnCluster(4, configuration: configuration)
    cluster.split(after: 2)
    try cluster.simulation.run(for: .seconds(70))
    try cluster.churn(40, batch: 4, through: [0, 3], ending: Self.crash)
    try cluster.simulation.run(for: .seconds(70))
    #expect(try cluster.secondsToMerge() <= 30)
  }

  @Test(arguments: [(1, 20, 0, false), (1, 20, 70, true), (1, 200, 70, false), (2, 20, 0, true)])
  func `A node that has just forgotten a member takes no suspect from another node`(
    tombstoneLimit: Int,
    grace: Int,
    seconds: Int,
    isTaken: Bool
  ) throws {
    var configuration = GossipConfiguration()
    (configuration.memberTombstoneLimit, configuration.memberExpiry) = (tombstoneLimit, .seconds(2))
    configuration.singleSuspicionGrace = grace
    let simulation = Simulation(seed: 1, checking: .limits)
    for node in 0..<4 {
      simulation.add(name: "node-\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(5))
    for node in 2...3 { simulation.crash(node) }
    try simulation.run(for: .seconds(20 + seconds))
    try #require(simulation.members(of: 0).count == 2)
    let (peer, ghost) = (simulation.engine(at: 1).localID, MemberID(name: "ghost", generation: 1))
    var (status, packet): (MemberStatus, [UInt8]) = (MemberStatus(), [])
    status.suspect(by: MemberKey(peer))
    PacketHeader(kind: .delta, label: 0, sender: MemberKey(peer)).write(to: &packet)
    packet.append(Delta.Flags.final.rawValue)
    let section = Section.begin(MemberKey(ghost), in: &packet)
    Section.write(identity: ghost, to: &packet)
    let claim = Section.StatusClaim(status: status, age: 0, endpoint: simulation.freshEndpoint())
    Section.write(claim, to: &packet)
    Section.end(section, in: &packet)
    simulation.inject(packet, from: simulation.endpoint(of: 1), to: 0)
    try simulation.run(for: .milliseconds(10))
    #expect((simulation.member(named: "ghost", at: 0) != nil) == isTaken)
  }

  @Test(.slow) func `A short split heals at once while many other members are down`() throws {
    for seed in 1...4 as ClosedRange<UInt64> {
      let cluster = try ChurnCluster(2, seed: seed)
      try cluster.churn(100, batch: 20, through: [0, 1], ending: Self.crash)
      try cluster.simulation.run(for: .seconds(10))
      cluster.split(after: 1)
      try cluster.simulation.run(for: .seconds(15))
      #expect(try cluster.secondsToMerge() <= 6, "seed \(seed)")
    }
  }
}
