import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Tests that the simulator's checks detect violations and raise no false alarms.
@Suite(.computing) struct CheckTests {
  @Test(.slow, arguments: Lie.all)
  func `each faked misbehavior is detected by the expected check`(lie: Lie) throws {
    let violation = try #require(try lie.violation())
    #expect(violation.check == lie.check, "\(violation)")
  }

  @Test func `every check has a faked misbehavior, a unique name and a unique guarantee`() {
    let guarantees: [any Guarantee.Type] =
      allChecks + [RejectionCheck.self, StaleMemberCheck.self, MembershipCheck.self]
    let names = guarantees.map { $0.name }
    #expect(Set(names) == Set(Lie.all.map(\.check)))
    #expect(Set(names).count == names.count)
    #expect(Set(guarantees.map { $0.guarantee }).count == names.count)
  }

  @Test func `a settled, healthy cluster passes all checks`() throws {
    let simulation = try Lie.settledCluster()
    try simulation.verify()
    try simulation.requireNoStaleMembers()
    try simulation.requireExactMembership(among: Array(simulation.nodeIndices))
  }

  @Test(.slow) func `no check fails under moderate network faults, a crash and a leave`() throws {
    var conditions = NetworkConditions()
    conditions.loss = .percent(10)
    conditions.duplication = .percent(10)
    conditions.reordering = .percent(10)
    let simulation = Simulation.cluster(8, seed: 63, conditions: conditions)
    for round in 0..<40 {
      for node in 0..<6 { try simulation.set(node, "key-\(round % 5)", "value \(round)") }
      if round % 4 == 1 { try simulation.delete(round % 6, "key-0") }
      let ticket = simulation.mutate(0) { engine, now in
        engine.beginReplicationWait(upTo: 1, deadline: now + .seconds(1), now: now)
      }
      #expect(ticket.rawValue > 0)
      if round == 10 { simulation.crash(6, .process) }
      if round == 20 { simulation.restart(6, generation: 2) }
      if round == 20 { simulation.join(6, to: 0) }
      if round == 25 { simulation.leave(7) }
      try simulation.run(for: .seconds(1))
    }
    try simulation.requireConvergence(within: .seconds(60), among: Array(0..<7))
  }

  @Test func `the codec check detects a packet that changes more than counters`() throws {
    let simulation = try Lie.settledCluster()
    let before = simulation.engine(at: 2)
    let now = simulation.clockReading(of: 2)
    func difference(_ packet: [UInt8]) -> String? {
      var engine = before
      engine.receive(packet.span, from: simulation.endpoint(of: 1), now: now)
      return CodecCheck.sideEffect(before, &engine)
    }
    #expect(difference(simulation.packet(.push)) == nil)
    #expect(difference([]) == nil)
    // A valid heartbeat is counted as one, not as a drop; with another fingerprint it is also
    // answered.
    #expect(difference(simulation.heartbeat(fingerprint: before.fingerprint)) != nil)
    var engine = before
    engine.receive(
      simulation.heartbeat(fingerprint: 1).span,
      from: .init(ipv4: 1, port: 1),
      now: now
    )
    engine.receive([UInt8]().span, from: simulation.endpoint(of: 1), now: now)
    #expect(CodecCheck.sideEffect(before, &engine) == "answered")
    engine = before
    engine.receive(
      simulation.heartbeat(fingerprint: before.fingerprint).span,
      from: simulation.endpoint(of: 1),
      now: now
    )
    engine.receive([UInt8]().span, from: simulation.endpoint(of: 1), now: now)
    #expect(CodecCheck.sideEffect(before, &engine) == "took it for a sign of life")
  }

  @Test func `the codec check doesn't blame a malformed packet for the effects of a pause`() throws
  {
    let simulation = try Lie.settledCluster()
    let source = simulation.endpoint(of: 1)
    let later = simulation.clockReading(of: 2) + .seconds(10)
    var engine = simulation.engine(at: 2)
    var before = engine
    engine.receive(simulation.packet(.push).span, from: source, now: later)
    #expect(CodecCheck.sideEffect(before, &engine) == "took it for a sign of life")
    engine = before
    CodecCheck.syncClock(&engine, to: later, from: source)
    before = engine
    engine.receive(simulation.packet(.push).span, from: source, now: later)
    #expect(CodecCheck.sideEffect(before, &engine) == nil)
  }

  @Test func `measuring runs enable only the expected subset of checks`() throws {
    let measuring = Simulation.CheckLevel.limits.checks.map { $0.name }
    let expected: [any Check.Type] = [
      LimitCheck.self, DeadlineCheck.self, FalsePositiveCheck.self, ExitCheck.self,
      ConvergenceCheck.self, LockCheck.self,
    ]
    #expect(measuring == expected.map { $0.name })
  }

  @Test func `the status check detects a merge that depends on order or isn't idempotent`() {
    let standings = [
      MemberStatus(suspectedBy: [MemberKey(rawValue: 1)]),
      MemberStatus(state: .down, suspectedBy: [MemberKey(rawValue: 2)]),
      MemberStatus(incarnation: 1),
    ]
    #expect(MemberStatusCheck.mergeInconsistency(of: standings) { $0.merge($1) } == nil)
    let wrong: [(inout MemberStatus, MemberStatus) -> Void] = [
      // The last write wins.
      { $0 = $1 },
      // A higher incarnation doesn't override a more severe state.
      { if $1.state >= $0.state { $0.merge($1) } },
      // The sets of suspecting observers aren't merged.
      {
        if ($1.incarnation, $1.state.rawValue) > ($0.incarnation, $0.state.rawValue) {
          $0 = $1
        }
      },
      // The merge isn't idempotent.
      { $0.merge(MemberStatus(incarnation: $0.incarnation + $1.incarnation)) },
    ]
    for (index, merge) in wrong.enumerated() {
      let equals =
        index == 2
        ? [standings[0], MemberStatus(suspectedBy: [MemberKey(rawValue: 2)])] : standings
      #expect(MemberStatusCheck.mergeInconsistency(of: equals, merging: merge) != nil, "\(index)")
    }
  }
}
