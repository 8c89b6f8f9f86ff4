import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// Tests flow control, on links of 1 Mbit/s with a queue of 200 ms.
@Suite(.slow, .computing) struct OverloadTests {
  /// Returns a load in which each of six members receives `percent` of what its link carries.
  private static func load(percent: Int) -> WriteLoad {
    var load = WriteLoad()
    (load.size, load.thinMembers, load.valueSize, load.keyCount) = (6, 0..<6, 1_000, 20)
    (load.rate, load.seconds, load.conditions.lineQueueLimit) = (percent / 4, 20, 29_000)
    return load
  }

  @Test func `new keys that need half of each link all arrive`() throws {
    var load = Self.load(percent: 48)
    load.keyCount = load.rate * load.seconds
    let report = try load.run(seed: 1)
    #expect(try #require(report.settlingTime) <= .seconds(2) && report.downCount == 0)
  }

  @Test(arguments: [(6, 1_000), (16, 1_000), (6, 100), (6, 10_000)])
  func `new keys of one writer that need half of each link all arrive`(size: Int, valueSize: Int)
    throws
  {
    var load = Self.load(percent: 48)
    (load.size, load.thinMembers, load.writerCount) = (size, 0..<size, 1)
    (load.valueSize, load.rate) = (valueSize, 60_000 / (valueSize + 10))
    load.keyCount = load.rate * load.seconds
    let report = try load.run(seed: 1)
    #expect(try #require(report.settlingTime) <= .seconds(3) && report.downCount == 0)
  }

  /// The copies of the first write fill such a queue, and so do the pieces of one large value.
  @Test(arguments: [(16, 1_000), (6, 10_000), (16, 10_000)], 1...2 as ClosedRange<UInt64>)
  func `one writer at half a link doesn't collapse a short queue`(
    shape: (size: Int, valueSize: Int),
    seed: UInt64
  ) throws {
    var load = Self.load(percent: 48)
    (load.size, load.thinMembers, load.writerCount) = (shape.size, 0..<shape.size, 1)
    (load.valueSize, load.rate) = (shape.valueSize, 60_000 / (shape.valueSize + 10))
    (load.keyCount, load.conditions.lineQueueLimit) = (load.rate * load.seconds, 10_250)
    let report = try load.run(seed: seed)
    // The average includes the writer, which receives nothing.
    let received = report.thinUpdateBytes * load.size / (load.size - 1)
    #expect(received >= load.writtenBytes * 2 / 3 && report.downCount == 0)
  }

  @Test(arguments: [1, 6])
  func `a route that gets longer doesn't pass for a full link for long`(writerCount: Int) throws {
    var load = Self.load(percent: 48)
    (load.thinMembers, load.writerCount, load.seconds) = (0..<0, writerCount, 40)
    load.rate = 60 / writerCount
    load.keyCount = load.rate * load.seconds
    let report = try load.run(seed: 1) { $0.conditions.latency = .fixed(.milliseconds(120)) }
    #expect(try #require(report.settlingTime) <= .seconds(2) && report.downCount == 0)
  }

  @Test func `reordering on a long route doesn't pass for loss`() throws {
    var load = Self.load(percent: 40)
    (load.thinMembers, load.seconds, load.keyCount) = (0..<0, 40, 400)
    let latency = Latency.uniform(.milliseconds(180) ... .milliseconds(240))
    let report = try load.run(seed: 1) { $0.conditions.latency = latency }
    #expect(try #require(report.settlingTime) <= .seconds(2) && report.downCount == 0)
  }

  /// One member loses all large packets, all packets, or those of one peer.
  @Test(arguments: [(972, 0..<3), (0, 0..<3), (0, 0..<1)])
  func `updates keep arriving beside a broken path`(sizeLimit: Int, peers: Range<Int>) throws {
    var load = Self.load(percent: 100)
    (load.size, load.thinMembers, load.valueSize) = (4, 0..<4, 3_000)
    (load.keyCount, load.seconds) = (5, 25)
    let rule = LinkRule(datagramSizeLimit: sizeLimit)
    let report = try load.run(seed: 1) { simulation in
      for peer in peers { simulation.setLink(between: 3, and: peer, rule) }
    }
    #expect(report.thinStaleness.percentile(90) <= (peers.count == 1 ? 3_000 : 10_000))
    #expect(report.downCount == 0)
  }

  @Test func `streams from the start of an overload don't crowd out the writer`() throws {
    var load = Self.load(percent: 600)
    (load.size, load.thinMembers, load.writerCount) = (16, 0..<16, 1)
    (load.valueSize, load.rate) = (10_000, 75)
    let report = try load.run(seed: 1)
    #expect(report.thinUpdateBytes >= load.bandwidth * 3 / 10 && report.downCount == 0)
  }

  /// Short queues make members detach and attach again and again, and lose their notices.
  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func `no member is left out after it has attached itself`(seed: UInt64) throws {
    var load = Self.load(percent: 48)
    (load.keyCount, load.conditions.lineQueueLimit) = (load.rate * load.seconds, 10_000)
    #expect(try load.run(seed: seed).thinStaleness.percentile(99) <= 4_000)
  }

  /// A queue of four full packets neither delays nor drops pings enough to be noticed.
  @Test(arguments: [0..<6, 5..<6])
  func `a short queue carries mostly updates too`(thinMembers: Range<Int>) throws {
    var load = Self.load(percent: 200)
    (load.thinMembers, load.conditions.lineQueueLimit) = (thinMembers, 6_500)
    let report = try load.run(seed: 1)
    #expect(report.thinUpdateBytes >= load.bandwidth * 6 / 10 && report.downCount == 0)
  }

  @Test func `values that are larger than the queue keep arriving`() throws {
    var load = Self.load(percent: 200)
    (load.writerCount, load.valueSize, load.rate) = (1, 16_000, 16)
    load.conditions.lineQueueLimit = 10_000
    let report = try load.run(seed: 1)
    #expect(report.thinUpdateBytes >= load.bandwidth * 3 / 10 && report.downCount == 0)
  }

  @Test func `values that travel in streams get no member declared down`() throws {
    var load = Self.load(percent: 200)
    (load.valueSize, load.rate, load.keyCount) = (70_000, 1, 2)
    let report = try load.run(seed: 1)
    #expect(report.settlingTime != nil && report.downCount == 0)
  }

  @Test(arguments: [0..<6, 0..<1, 5..<6])
  func `a ring's announcements overtake their member's backlog`(thinMembers: Range<Int>) throws {
    var load = Self.load(percent: 400)
    (load.thinMembers, load.seconds, load.keyCount) = (thinMembers, 10, 10_000)
    if thinMembers == 0..<1 { (load.writerCount, load.rate) = (1, 400) }
    var (second, scope): (Int, LockScope) = (0, LockScope(prefix: "test"))
    _ = try load.run(seed: 1) { simulation in
      second += 1
      let entries = simulation.read(5) { $0.snapshot(of: scope, now: $1).members.first }
      switch second {
      case 6: simulation.mutate(0) { try? $0.joinRing(scope, announcing: [1], now: $1) }
      case 7:
        #expect(entries?.announcement.value == [1] && entries?.member.isLeaving == false)
        simulation.mutate(0) { $0.announce(.announcement([2]), in: scope, now: $1) }
        simulation.mutate(0) { _ = try? $0.beginLeaving(now: $1) }
      case 8:
        #expect(entries?.announcement.value == [2] && entries?.member.isLeaving == true)
        simulation.mutate(0) { $0.leaveRing(scope, now: $1) }
      case 9:
        let versions = [0, 5].map { simulation.engine(at: $0).version(of: "0") ?? 0 }
        #expect(entries == nil && versions[0] - versions[1] > 3 * load.rate)
      default: break
      }
    }
  }

  @Test func `an announcement of a thousand locks overtakes its member's backlog too`() throws {
    var load = Self.load(percent: 400)
    (load.seconds, load.keyCount) = (8, 10_000)
    var (second, scope): (Int, LockScope) = (0, LockScope(prefix: "test"))
    let value = [UInt8](repeating: 1, count: RingAnnouncement.size(listing: 1_000))
    var values: [[UInt8]?] = []
    _ = try load.run(seed: 1) { simulation in
      second += 1
      if second == 7 {
        simulation.mutate(0) { try? $0.joinRing(scope, announcing: value, now: $1) }
      }
      values = (0..<6).map { node in
        simulation.read(node) { $0.snapshot(of: scope, now: $1).members.first?.announcement.value }
      }
    }
    #expect(values.count { $0 == value } == 6)
  }

  @Test func `under overload, most of a link carries updates, and no member falls behind`() throws {
    var load = Self.load(percent: 200)
    load.seconds = 30
    var lags: [Version] = []
    let report = try load.run(seed: 2) { simulation in
      let versions = (0..<6).map { writer in
        (0..<6).compactMap { simulation.engine(at: $0).version(of: "\(writer)") }
      }
      lags.append(versions.map { ($0.max() ?? 0) - ($0.min() ?? 0) }.max() ?? 0)
    }
    #expect(report.thinUpdateBytes >= load.bandwidth * 7 / 10 && report.downCount == 0)
    #expect(lags.dropFirst(3).allSatisfy { $0 <= 2 * load.rate })
    #expect(try #require(report.settlingTime) <= .seconds(3))
  }

  /// The first lock also founds the roster, which takes three more trips through the full queues.
  @Test(arguments: 1...10 as ClosedRange<UInt64>)
  func `under overload, a lock is granted and a killed process is known within a second`(
    seed: UInt64
  ) throws {
    var load = Self.load(percent: 200)
    (load.size, load.thinMembers, load.writerCount, load.seconds) = (7, 0..<7, 6, 8)
    var second: Int = 0
    let (first, lock) = (LockID(prefix: "test", key: "first"), LockID(prefix: "test", key: "job"))
    _ = try load.run(seed: seed) { simulation in
      second += 1
      switch second {
      case 2: simulation.mutate(0) { $0.claimInTestRing(first, now: $1) }
      case 4:
        #expect(simulation.engine(at: 0).lockEpoch(of: first) != nil)
        simulation.mutate(0) { $0.claimInTestRing(lock, now: $1) }
      case 5:
        #expect(simulation.engine(at: 0).isDetached)
        #expect(simulation.engine(at: 0).lockEpoch(of: lock) != nil)
        simulation.crash(6, .process)
      case 6: #expect((0..<6).allSatisfy { simulation.member(named: "6", at: $0)?.isDown == true })
      default: break
      }
    }
  }

  @Test func `a partition heals while the overload lasts`() throws {
    var load = Self.load(percent: 400)
    load.seconds = 18
    var second = 0
    _ = try load.run(seed: 1) { simulation in
      second += 1
      if second == 3 { simulation.isolate([0, 1, 2]) }
      if second == 12 { simulation.healAll() }
      guard second == 12 || second == 18 else { return }
      #expect(simulation.engine(at: 0).isDetached)
      let counts = (0..<6).map { simulation.engine(at: $0).liveMemberCount }
      #expect(counts == Array(repeating: second == 12 ? 3 : 6, count: 6))
    }
  }

  @Test func `one thin link slows no other member, and its member returns to the trees`() throws {
    var load = Self.load(percent: 200)
    (load.thinMembers, load.seconds) = (0..<1, 10)
    var cluster: Simulation?
    let report = try load.run(seed: 1) { cluster = $0 }
    #expect(report.staleness.percentile(90) <= 30 && report.detachmentCount == 1)
    #expect(report.thinUpdateBytes >= load.bandwidth * 7 / 10)
    let simulation = try #require(cluster)
    try simulation.run(for: .seconds(5))
    let pullCount = simulation.sum(\.pullsOut)
    try simulation.set(1, "k100", "calm")
    try simulation.requireConvergence(within: .milliseconds(5))
    try simulation.run(for: .seconds(5))
    #expect(!simulation.engine(at: 0).isDetached && simulation.sum(\.pullsOut) == pullCount)
  }

  /// The last seeds found a slow detachment, and streams that filled a thin link.
  @Test(arguments: [0, 1, 2, 3, 1_436, 3_403, 4_125] as [UInt64])
  func `random loads keep their bounds`(seed: UInt64) {
    #expect(throws: Never.self) { try WriteTrial(seed: seed).run() }
  }
}
