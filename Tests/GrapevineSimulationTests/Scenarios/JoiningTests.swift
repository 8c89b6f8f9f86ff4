import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Node 0 joins; nodes 1 and 2 are alone, 3 is silent, 4 is stopped, and 5 has another label.
@Suite(.computing) struct JoiningTests {
  private typealias Timed = (at: UInt64, action: JoinAction)

  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)
  private let retrying: JoinMode = .retrying(heedsRefusals: true, endsAtFirstAnswer: false)

  init() {
    for node in 0...5 {
      var configuration = GossipConfiguration()
      (configuration.interval, configuration.label) = (.seconds(1), node == 5 ? "other" : nil)
      simulation.add(name: "n\(node)", configuration: configuration)
    }
    simulation.crash(3, .host)
    simulation.crash(4, .process)
  }

  private func addresses(_ nodes: Int...) -> [String] {
    nodes.map { "\(simulation.endpoint(of: $0))" }
  }

  /// The actions of a node, with their times in tenths of a second.
  private func actions(of node: Int = 0) -> [Timed] {
    simulation.events(of: node).compactMap {
      guard case .joining(let action) = $0.event else { return nil }
      return ($0.time.nanoseconds / 100_000_000, action)
    }
  }

  private var lookUpTimes: [UInt64] {
    actions().compactMap { if case .lookUp = $0.action { $0.at } else { nil } }
  }

  private var progress: [JoinProgress] {
    actions().compactMap { if case .report(let step, _) = $0.action { step } else { nil } }
  }

  private func failure(_ node: Int, _ reason: AddressFailure.Reason) -> AddressFailure {
    let endpoint = simulation.endpoint(of: node)
    return AddressFailure(address: "\(endpoint)", endpoint: endpoint, reason: reason)
  }

  @discardableResult
  private func call(_ addresses: [String], _ mode: JoinMode, seconds: Int? = nil) -> JoinTicket {
    simulation.mutate(0) {
      $0.beginJoinCall(addresses, mode, timeout: seconds.map { .seconds($0) }, now: $1)
    }
  }

  /// Runs for a minute, and expects that node 0 has finished exactly one call, at `tenths`.
  private func expectResult(_ expected: JoinResult, at tenths: UInt64) throws {
    try simulation.run(for: .seconds(60))
    let ends = actions().compactMap { at, action in
      if case .finish(let result, _) = action { (at: at, result: result) } else { nil }
    }
    #expect(ends.map(\.result) == [expected])
    #expect(ends.map(\.at) == [tenths])
  }

  @Test(arguments: [false, true])
  func `a node that changes its address between two hellos is no rival of itself`(
    isFirstLate: Bool
  ) throws {
    let simulation = Simulation(seed: 1, checking: .limits)
    for name in ["seed", "new"] { simulation.add(name: name) }
    let (real, other) = (simulation.endpoint(of: 1), simulation.endpoint(of: 1).with(port: 9))
    if isFirstLate { simulation.mutate(1) { $0.move(to: other, now: $1) } }
    simulation.setLink(from: 1, to: 0, LinkRule(latency: .fixed(.milliseconds(100))))
    simulation.join(1, to: 0)
    try simulation.run(for: .milliseconds(150))
    if isFirstLate { simulation.setLinks(of: 1, nil) }
    simulation.mutate(1) { $0.move(to: isFirstLate ? real : other, now: $1) }
    simulation.join(1, to: 0)
    try simulation.run(for: .seconds(1))
    #expect(simulation.isMember(1))
  }

  @Test func `rounds back off while alone, and hurry when the last peer goes`() throws {
    simulation.start(0, seeds: ["seeds.test"])
    try simulation.run(for: .seconds(40))
    let pauses = zip(lookUpTimes.dropFirst(), lookUpTimes).map { $0 - $1 }
    #expect(pauses.count == 5)
    for (pause, tenths) in zip(pauses, [10, 20, 40, 80, 160] as [UInt64]) {
      #expect((tenths * 9 / 10 - 1...tenths * 11 / 10 + 1).contains(pause))
    }
    simulation.join(1, to: 0)
    try simulation.run(for: .seconds(2))
    #expect(lookUpTimes.count == 6)
    simulation.leave(1)
    try simulation.run(for: .milliseconds(100))
    #expect(lookUpTimes.count == 7)
  }

  @Test func `a lone node warns once of its seeds, and once of another label`() throws {
    simulation.start(0, seeds: addresses(4, 5))
    try simulation.run(for: .seconds(120))
    let failures = [failure(4, .notJoined(.refused)), failure(5, .notJoined(.wrongLabel))]
    let warnings = actions().map(\.action).filter {
      switch $0 {
      case .warnAlone, .logFailure(_, isWarning: true): true
      default: false
      }
    }
    #expect(
      warnings == [
        .logFailure(failures[1], isWarning: true), .warnAlone(failures, isRepeated: false),
      ]
    )
  }

  /// The simulated network gives up a connection to a silent host after five seconds.
  @Test(arguments: [([1], 0), ([4], 0), ([1, 3], 4), ([3, 4], 50)] as [([Int], UInt64)])
  func `the first contact ends when all seeds are tried, or soon after one answers`(
    seeds: [Int],
    tenths: UInt64
  ) throws {
    simulation.start(0, seeds: seeds.flatMap { addresses($0) })
    #expect(simulation.engine(at: 0).isInFirstContact)
    try simulation.run(for: .seconds(60))
    #expect(actions().filter { $0.action == .endFirstContact }.map(\.at) == [tenths])
  }

  @Test func `a seed that has given up on its own seeds delays no first contact`() throws {
    simulation.start(1, seeds: addresses(3))
    try simulation.run(for: .seconds(10))
    simulation.start(0, seeds: addresses(1))
    try simulation.run(for: .milliseconds(50))
    #expect(!simulation.engine(at: 0).isInFirstContact)
  }

  @Test func `two newcomers that list only each other wait for a few intervals at most`() throws {
    simulation.start(0, seeds: addresses(1))
    simulation.start(1, seeds: addresses(0))
    try simulation.run(for: .seconds(4))
    #expect([0, 1].allSatisfy { !simulation.engine(at: $0).isInFirstContact })
  }

  @Test func `a name keeps its endpoints until it resolves to others`() throws {
    simulation.start(0, seeds: ["seeds.test"])
    for (listed, kept) in [([3], [3]), ([], [3]), ([4], [4])] as [([Int], [Int])] {
      simulation.nameService = { [unowned simulation] _, _ in listed.map(simulation.endpoint(of:)) }
      try simulation.run(for: .seconds(40))
      #expect(simulation.engine(at: 0).seedEndpoints == kept.map(simulation.endpoint(of:)))
    }
  }

  @Test func `calls share a running look-up`() throws {
    simulation.nameService = { [unowned simulation] _, _ in [simulation.endpoint(of: 1)] }
    call(["seeds.test", "seeds.test"], .once)
    #expect(lookUpTimes.count == 1)
    try expectResult(.connected(["n1"], []), at: 0)
  }

  @Test func `a call returns after the grace period, and logs a later failure`() throws {
    call(addresses(2, 3, 1), .once)
    try expectResult(.connected(["n2", "n1"], []), at: 4)
    let late = JoinAction.logFailure(failure(3, .notJoined(.timedOut)), isWarning: true)
    #expect(actions().contains { $0.action == late })
  }

  @Test func `a node that finds only itself by the timeout is the first`() throws {
    call(addresses(0, 3), .once, seconds: 2)
    try expectResult(.alone([failure(3, .deadlinePassed)]), at: 20)
  }

  @Test func `a node that a seed refuses is not the first`() throws {
    call(addresses(0, 5), .once)
    try expectResult(.failed([failure(5, .notJoined(.wrongLabel))]), at: 0)
  }

  @Test func `a cancelled call ends at once`() throws {
    let ticket = call(addresses(3), .once)
    simulation.mutate(0) { $0.cancelJoinCall(ticket, now: $1) }
    try expectResult(.failed([failure(3, .deadlinePassed)]), at: 0)
  }

  @Test func `a call retries until the last half second of its timeout`() throws {
    call(addresses(0, 4), retrying, seconds: 3)
    let failures = [failure(4, .notJoined(.refused))]
    try expectResult(.alone(failures), at: 25)
    #expect(progress == [.waiting(failures)])
  }

  @Test func `a retry finds a seed that starts late`() throws {
    call(addresses(4), retrying, seconds: 10)
    try simulation.run(for: .milliseconds(1_200))
    simulation.restart(4, generation: 2)
    try simulation.run(for: .seconds(1))
    #expect(simulation.engine(at: 0).liveMemberCount == 2)
    #expect(progress.contains(.accepted))
  }

  @Test(arguments: [true, false])
  func `a refusal outweighs a refused peer, if the call heeds it`(heeds: Bool) throws {
    simulation.start(1, seeds: addresses(5), joinsAtStart: true)
    simulation.start(0, seeds: [], joinsAtStart: true)
    call(addresses(1, 5), .retrying(heedsRefusals: heeds, endsAtFirstAnswer: true), seconds: 3)
    let failures = [failure(5, .notJoined(.wrongLabel))]
    try expectResult(heeds ? .failed(failures) : .connected(["n1"], failures), at: heeds ? 30 : 0)
  }

  @Test func `a call that retries ends when its node leaves`() throws {
    call(addresses(4), retrying, seconds: 10)
    try simulation.run(for: .milliseconds(200))
    simulation.leave(0)
    try expectResult(.ended, at: 2)
  }
}
