import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Tests `FalsePositiveCheck` with faked down events, which only a sufficient fault may excuse.
@Suite(.computing) struct FalsePositiveCheckTests {
  /// Creates eight nodes that have converged and then run without faults for 35 seconds.
  private func settled(
    conditions: NetworkConditions = NetworkConditions()
  ) throws -> Simulation {
    let simulation = Simulation.cluster(8, seed: 71, conditions: conditions)
    try simulation.requireConvergence(within: .seconds(20))
    try simulation.run(for: .seconds(35))
    return simulation
  }

  /// Fakes node 0 declaring `member` down, and returns whether the check reports a violation.
  private func isViolation(_ simulation: Simulation, on member: Int = 7) -> Bool {
    let id = simulation.engine(at: member).localID
    simulation.pretend(.member(.down(id)), at: 0)
    return simulation.violation?.check == FalsePositiveCheck.name
  }

  @Test func `a down event without any fault fails the run`() throws {
    let simulation = try settled()
    let id = simulation.engine(at: 7).localID
    simulation.pretend(.member(.down(id)), at: 0)
    let violation = #expect(throws: Violation.self) { try simulation.run(for: .seconds(1)) }
    #expect(violation?.check == FalsePositiveCheck.name)
    #expect(violation?.node == 0)
    #expect(violation?.detail.contains("\(id)") == true)
  }

  @Test func `the check can be disabled`() throws {
    let simulation = try settled()
    simulation.checksFalsePositives = false
    #expect(!isViolation(simulation))
  }

  @Test func `measuring runs skip the check unless it is enabled`() throws {
    for judges in [false, true] {
      let simulation = Simulation(seed: 72, checking: .limits)
      for name in ["a", "b"] { simulation.add(name: name) }
      simulation.join(1, to: 0)
      if judges { simulation.checksFalsePositives = true }
      try simulation.run(for: .seconds(40))
      #expect(isViolation(simulation, on: 1) == judges)
    }
  }

  @Test(arguments: [CrashKind.process, .host])
  func `a crash excuses a down event`(kind: CrashKind) throws {
    let simulation = try settled()
    simulation.crash(7, kind)
    #expect(!isViolation(simulation))
  }

  @Test func `a leave excuses a down event, and a restart excuses one for the previous instance`()
    throws
  {
    var simulation = try settled()
    simulation.leave(7)
    #expect(!isViolation(simulation))

    simulation = try settled()
    let former = simulation.engine(at: 7).localID
    simulation.crash(7, .process)
    simulation.restart(7, generation: 2)
    simulation.pretend(.member(.down(former)), at: 0)
    #expect(simulation.violation == nil)
    // The restart doesn't excuse a down event for the new instance.
    simulation.pretend(.member(.replaced(former, by: simulation.engine(at: 7).localID)), at: 0)
    #expect(isViolation(simulation))
  }

  @Test func `a crash excuses a down event even after a restart with the same identity`() throws {
    let simulation = try settled()
    simulation.crash(7)
    simulation.restart(7, generation: 1)
    #expect(!isViolation(simulation))
  }

  @Test(.slow) func `a pause excuses a down event while it lasts and for 30 seconds after`() throws
  {
    for (rest, isBroken) in [(Duration.seconds(29), false), (.seconds(31), true)] {
      let simulation = try settled()
      simulation.pause(7)
      try simulation.run(for: .seconds(10))
      simulation.resume(7)
      try simulation.run(for: rest)
      #expect(isViolation(simulation) == isBroken, "after \(rest)")
    }
    let simulation = try settled()
    simulation.pause(7)
    #expect(!isViolation(simulation))
  }

  @Test func `an isolated node's suspicions don't excuse a down event, even under packet loss`()
    throws
  {
    let simulation = Simulation.cluster(12, seed: 71)
    try simulation.requireConvergence(within: .seconds(20))
    simulation.isolate([11])
    try simulation.run(for: .seconds(20))
    simulation.conditions.loss = .percent(18)
    try simulation.run(for: .seconds(1))
    #expect(isViolation(simulation))
  }

  @Test func `a one-second pause doesn't excuse a down event`() throws {
    let simulation = try settled()
    simulation.pause(7)
    try simulation.run(for: .seconds(1))
    simulation.resume(7)
    #expect(isViolation(simulation))
  }

  @Test(.slow) func `isolating the member or the observer excuses a down event for 30 seconds`()
    throws
  {
    for isolated in [0, 7] {
      for (rest, isBroken) in [(Duration.seconds(29), false), (.seconds(31), true)] {
        let simulation = try settled()
        simulation.isolate([isolated])
        try simulation.run(for: .seconds(1))
        simulation.healAll()
        // The nodes resynchronize right after the heal, but declare no member down.
        try simulation.run(for: rest)
        #expect(isViolation(simulation) == isBroken, "\(isolated), after \(rest)")
      }
    }
  }

  @Test func `a single cut link doesn't excuse a down event, because relays bypass it`() throws {
    let simulation = try settled()
    simulation.partition([0], from: [7])
    try simulation.run(for: .seconds(1))
    #expect(isViolation(simulation))
  }

  @Test func `two one-way cuts excuse a down event, because they affect a quarter of the links`()
    throws
  {
    let simulation = try settled()
    simulation.partitionOneWay(from: [7], to: [0, 1])
    #expect(!isViolation(simulation))
  }

  @Test(arguments: [0, 25, 26] as [UInt64])
  func `packet loss above 25 percent excuses a down event`(percent: UInt64) throws {
    let simulation = try settled()
    simulation.conditions.loss = .percent(percent)
    #expect(isViolation(simulation) == (percent <= 25))
  }

  /// 14 percent loss combined with an eighth of the pushes not being forwarded is 24.75 percent.
  @Test(arguments: [14, 15] as [UInt64])
  func `pushes that are not forwarded count as packet loss`(percent: UInt64) throws {
    let simulation = try settled()
    simulation.injectedFaultSites = [.prunedPush]
    simulation.conditions.loss = .percent(percent)
    #expect(isViolation(simulation) == (percent == 14))
  }

  @Test(.slow) func `heavy packet loss excuses a down event for 30 seconds after it ends`() throws {
    for (rest, isBroken) in [(Duration.seconds(29), false), (.seconds(31), true)] {
      let simulation = try settled()
      simulation.conditions.loss = .percent(90)
      try simulation.run(for: .milliseconds(100))
      simulation.conditions.loss = .never
      try simulation.run(for: rest)
      #expect(isViolation(simulation) == isBroken, "after \(rest)")
    }
  }

  @Test(.slow) func `excessive latency, link limits, link loss or drift excuse a down event`()
    throws
  {
    let faults: [(String, (Simulation) -> Void)] = [
      ("latency", { $0.conditions.latency = .fixed(.milliseconds(126)) }),
      ("size", { $0.conditions.datagramSizeLimit = 511 }),
      ("line", { $0.setBandwidth(7, bytesPerSecond: 1_999_999) }),
      ("clock", { $0.setDrift(7, partsPerMillion: -100_001) }),
      (
        "links",
        {
          for other in [1, 2] { $0.setLink(between: 7, and: other, LinkRule(loss: .percent(26))) }
        }
      ),
    ]
    for (name, cause) in faults {
      let simulation = try settled()
      cause(simulation)
      #expect(!isViolation(simulation), "\(name)")
    }
    let mild = try settled()
    mild.conditions.latency = .fixed(.milliseconds(125))
    mild.conditions.datagramSizeLimit = 512
    mild.setBandwidth(7, bytesPerSecond: 2_000_000)
    mild.setDrift(7, partsPerMillion: -100_000)
    for other in [1, 2] { mild.setLink(between: 7, and: other, LinkRule(loss: .percent(25))) }
    #expect(isViolation(mild))
  }

  @Test(
    arguments: [(0, 25, true), (0, 26, false), (3, 25, true), (3, 26, false)]
      as [(Int, UInt64, Bool)]
  )
  func `the packet loss threshold is 25 percent with or without relays`(
    relays: Int,
    percent: UInt64,
    isBroken: Bool
  )
    throws
  {
    var configuration = GossipConfiguration()
    configuration.relayCount = relays
    let simulation = Simulation.cluster(8, seed: 71, configuration: configuration)
    try simulation.requireConvergence(within: .seconds(20))
    simulation.conditions.loss = .percent(percent)
    #expect(isViolation(simulation) == isBroken)
  }

  @Test func `a duplicate process with the same identity excuses a down event`() throws {
    let simulation = try settled()
    let id = simulation.engine(at: 7).localID
    simulation.add(name: id.name, generation: id.generation)
    #expect(!isViolation(simulation))
  }
}
