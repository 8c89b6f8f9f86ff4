import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

@Suite(.computing) struct MajorityTests {
  @Test(arguments: [(CrashKind.process, 0.05), (.host, 3.6)])
  func `a lock moves soon after its holder crashes`(kind: CrashKind, limit: Double) throws {
    let ring = try SimulatedRing([3, 3, 3])
    try ring.claim(at: 0)
    ring.simulation.crash(0, kind)
    try ring.claim(at: 1, for: limit)
    #expect(ring.holders == [1])
  }

  @Test func `a claim doesn't wait for a process that has ended and restarted`() throws {
    let ring = try SimulatedRing([3, 3, 3])
    ring.simulation.crash(0, .process)
    try ring.run(0.1)
    ring.simulation.restart(0, generation: 9_000)
    ring.simulation.join(0, to: 1)
    try ring.run(1)
    try ring.claim(at: 1)
    #expect(ring.holders == [1])
  }

  @Test func `a relay carries votes and claims across a broken link`() throws {
    let ring = try SimulatedRing([3, 3, 3])
    try ring.claim(at: 0)
    ring.simulation.partition([0], from: [1])
    try ring.claim(at: 1, for: 10)
    #expect(ring.holders == [0])
    ring.simulation.mutate(0) { $0.releaseLock(SimulatedRing.lock, now: $1) }
    try ring.run(1)
    #expect(ring.holders == [1])
  }

  @Test func `idle traffic is the same for one key and for 4,096`() throws {
    let sizes = try [1, 4_096 as UInt64].map { count in
      let ring = try SimulatedRing([3, 3, 3])
      ring.simulation.mutate(0) { engine, now in
        for id in 1...count { engine.claimLock(LockID(rawValue: id), in: ring.scope.id, now: now) }
      }
      try ring.run(2.2)
      let before = ring.simulation.sum(\.packetBytesOut)
      try ring.run(20)
      #expect(ring.simulation.read(0) { $0.report(now: $1).locks.heldCount } == count)
      return ring.simulation.sum(\.packetBytesOut) - before
    }
    // Heartbeats have random gaps.
    #expect(abs(sizes[0] - sizes[1]) < sizes[0] / 50)
  }

  @Test func `too many voters are reported, and raise the quorum`() throws {
    let ring = try SimulatedRing([3, 3, 3, 3, 3])
    #expect(ring.status(at: 0).mistakes == [.tooManyVoters(5)])
    ring.simulation.isolate([0, 1])
    try ring.run(10)
    #expect((0..<5).filter { ring.status(at: $0).state == .missing } == [0, 1])
  }

  @Test func `a leaving voter doesn't crowd the zone of its replacement`() throws {
    let ring = try SimulatedRing([3, 3, 3, 3]) { $1.zone = "zone-\($0 % 3)" }
    #expect(ring.status(at: 1).crowdedZone != nil)
    _ = try ring.simulation.mutate(0) { try $0.beginLeaving(now: $1) }
    try ring.run(3)
    #expect((0..<4).allSatisfy { ring.status(at: $0).crowdedZone == nil })
  }

  @Test func `members with other settings are reported`() throws {
    let ring = try SimulatedRing([4, 5, 4, nil]) { if $0 == 2 { $1.interval = .milliseconds(600) } }
    let ids = (0..<4).map { MemberID(name: "node-\($0)", generation: 1_000) }
    #expect(
      ring.status(at: 0).mistakes == [
        .otherSize(5, at: ids[1]), .otherInterval(at: ids[2]), .noMajority(at: ids[3]),
      ]
    )
    // The voters would forget the longer lease too soon.
    #expect(ring.status(at: 0).state == .reached && ring.status(at: 2).state == .missing)
  }
}
