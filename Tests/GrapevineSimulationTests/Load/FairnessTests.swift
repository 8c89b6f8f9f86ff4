import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

/// Tests that no kind of traffic starves another on a link of 1 Mbit/s.
@Suite(.slow, .computing) struct FairnessTests {
  /// The thin link is the reader's, a writer's, or that of every member.
  @Test(arguments: [(3, 3..<4), (1, 3..<4), (1, 0..<1), (3, 0..<4)])
  func `a key that is overwritten all the time gets its turn`(
    writerCount: Int,
    thinMembers: Range<Int>
  ) throws {
    let simulation = try Simulation.formed(size: 4)
    simulation.conditions.lineQueueLimit = 29_000
    for node in thinMembers { simulation.setBandwidth(node, bytesPerSecond: 125_000) }
    let (rate, padding) = (200, String(repeating: "x", count: 1_000))
    for step in 0..<40 * rate {
      let writer = step % writerCount
      try simulation.set(writer, "key-\(step % 300)", "\(step)" + padding)
      try simulation.set(writer, "beat", "\(step)")
      try simulation.run(for: .seconds(1) / rate)
      let value = simulation.read(3) { engine, _ in engine.entry("beat", of: "\(writer)")?.value }
      let seen = Int(String(decoding: value ?? [], as: UTF8.self)) ?? 0
      try #require(step - seen <= 15 * rate)
    }
  }

  @Test(arguments: [0, 3])
  func `a transfer skips a backlog that has mostly been deleted`(thinMember: Int) throws {
    let simulation = try Simulation.formed(size: 4)
    simulation.conditions.lineQueueLimit = 29_000
    simulation.setBandwidth(thinMember, bytesPerSecond: 50_000)
    for index in 0..<3_000 {
      try simulation.set(0, "key-\(index)", String(repeating: "x", count: 1_000))
      try simulation.run(for: .milliseconds(2))
    }
    try simulation.run(for: .seconds(20))
    let version = try simulation.update(0, (20..<3_000).map { .delete(key: "key-\($0)") })
    // The deleted values would take another 40 s.
    try simulation.run(for: .seconds(10))
    #expect((1..<4).allSatisfy { simulation.engine(at: $0).version(of: "0") == version })
  }

  @Test func `keys, messages and a lease share a full link`() throws {
    var load = WriteLoad()
    (load.size, load.thinMembers, load.rate, load.valueSize) = (32, 0..<1, 5, 100)
    (load.broadcastBytes, load.seconds, load.conditions.lineQueueLimit) = (200_000, 20, 29_000)
    let scope = LockScope(prefix: "test")
    var (leaseStarts, messageCount): ([Instant?], Int) = ([], 0)
    let report = try load.run(seed: 1) { simulation in
      for node in 0..<3 where leaseStarts.isEmpty {
        simulation.mutate(node) {
          try? $0.joinRing(scope, RingTerms(majorityOf: 3), announcing: voterAnnouncement, now: $1)
        }
      }
      leaseStarts.append(simulation.engine(at: 0).leaseTerm(in: scope.id)?.lowerBound)
      messageCount = simulation.engine(at: 0).messageMetrics.broadcastsIn
    }
    #expect(report.thinStaleness.percentile(50) <= 1_000 && report.downCount == 0)
    #expect(messageCount * 1_000 >= load.bandwidth * load.seconds / 4)
    #expect(leaseStarts[8] != nil && Set(leaseStarts[8...]).count == 1)
  }

  @Test(arguments: [1, 150])
  func `a lease isn't requested again before a round trip has passed`(milliseconds: Int) throws {
    let simulation = try Simulation.formed(size: 5)
    simulation.conditions.latency = .fixed(.milliseconds(milliseconds))
    let (scope, terms) = (LockScope(prefix: "test"), RingTerms(majorityOf: 5))
    for node in 0..<5 {
      try simulation.mutate(node) {
        try $0.joinRing(scope, terms, announcing: voterAnnouncement, now: $1)
      }
    }
    try simulation.run(for: .seconds(10))
    let before = simulation.sum(\.requestsIn)
    try simulation.run(for: .seconds(10))
    #expect((7...9).contains((simulation.sum(\.requestsIn) - before) / 5 / 10))
  }
}
