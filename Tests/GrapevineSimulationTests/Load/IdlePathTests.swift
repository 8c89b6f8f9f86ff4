import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

/// Tests that an idle path has no fixed pause, on a network whose trips take 1 ms.
@Suite(.computing) struct IdlePathTests {
  private func formed(_ size: Int) throws -> Simulation {
    let simulation = Simulation.cluster(size, seed: 1)
    try simulation.run(for: .seconds(5))
    return simulation
  }

  private func step(_ number: Int, by node: Int, isWrite: Bool, in simulation: Simulation) {
    guard !isWrite else { return _ = try? simulation.set(node, "step", "\(number)") }
    simulation.mutate(node) { try? $0.broadcast([0], on: "step", now: $1) }
  }

  /// Runs a chain among `length` members that each take `work` for a step; returns its steps.
  private func chain(isWrite: Bool, length: Int, work: Duration, for time: Duration) throws -> Int {
    let simulation = try formed(6)
    var count: Int = 1
    simulation.eventHandler = { [unowned simulation] observed in
      switch observed.event {
      case .member(.keySet), .message(.broadcast):
        guard observed.node == count % length else { return }
        count += 1
        simulation.schedule(at: observed.time + work) {
          step(count, by: observed.node, isWrite: isWrite, in: $0)
        }
      default: break
      }
    }
    step(1, by: 0, isWrite: isWrite, in: simulation)
    try simulation.run(for: time)
    return count
  }

  @Test(arguments: [true, false], [2, 3])
  func `a chain of 100 steps takes a trip for each`(isWrite: Bool, length: Int) throws {
    #expect(
      try chain(isWrite: isWrite, length: length, work: .microseconds(100), for: .milliseconds(115))
        >= 100
    )
  }

  @Test(arguments: [true, false]) func `two members that take turns may be slower`(isWrite: Bool)
    throws
  {
    #expect(
      try chain(isWrite: isWrite, length: 2, work: .microseconds(700), for: .milliseconds(195))
        >= 100
    )
    #expect(
      try chain(isWrite: isWrite, length: 2, work: .microseconds(1_200), for: .milliseconds(22))
        >= 10
    )
  }

  @Test(.slow, arguments: [true, false], [500, 1_500])
  func `two members that write at the same pace share packets`(isWrite: Bool, offset: Int) throws {
    let counts = try [1, 2].map { writerCount in
      let simulation = try formed(6)
      let before = simulation.sum(\.packetsOut)
      for number in 0..<1_000 {
        step(number, by: 0, isWrite: isWrite, in: simulation)
        try simulation.run(for: .microseconds(1_000 + offset))
        if writerCount == 2 { step(number, by: 1, isWrite: isWrite, in: simulation) }
        try simulation.run(for: .microseconds(2_000 - offset))
      }
      return simulation.sum(\.packetsOut) - before
    }
    #expect(counts[1] * 10 <= counts[0] * 25)
  }

  @Test(arguments: [true, false])
  func `a burst shares its packets`(isWrite: Bool) throws {
    let counts = try [2, 8].map { length in
      let simulation = try formed(8)
      let before = simulation.sum(\.packetsOut)
      for number in 0..<10 * length {
        step(number, by: 0, isWrite: isWrite, in: simulation)
        try simulation.run(for: (number + 1) % length == 0 ? .milliseconds(500) : .microseconds(10))
      }
      return simulation.sum(\.packetsOut) - before
    }
    #expect(counts[1] * 10 <= counts[0] * 11)
  }

  @Test func `a confirmed write takes one round trip`() throws {
    let simulation = try formed(3)
    let version = try simulation.set(0, "key", "value")
    simulation.mutate(0) { _ = $0.beginReplicationWait(upTo: version, deadline: .never, now: $1) }
    try simulation.run(for: .microseconds(2_100))
    #expect(simulation.engine(at: 0).pendingReplicationWaits.isEmpty)
  }

  @Test(arguments: [(3, 50_000), (12, 1_100), (12, 50_000)])
  func `a write is confirmed soon after its arrival`(count: Int, size: Int) throws {
    let simulation = try formed(count)
    simulation.conditions.latency = .fixed(.microseconds(50))
    let version = try simulation.set(0, "key", String(repeating: "v", count: size))
    simulation.mutate(0) { _ = $0.beginReplicationWait(upTo: version, deadline: .never, now: $1) }
    try simulation.run(for: .milliseconds(3))
    #expect(simulation.engine(at: 0).pendingReplicationWaits.isEmpty)
  }

  @Test func `a call of 1 MiB takes one trip on an open stream`() throws {
    let simulation = try formed(2)
    (simulation.conditions.latency, simulation.conditions.streamWindow) = (
      .fixed(.milliseconds(10)), 1 << 21
    )
    let name = simulation.engine(at: 1).localID.name
    var count: Int = 0
    simulation.eventHandler = { if case .message(.call) = $0.event { count += 1 } }
    for pause in [300, 15] {
      try simulation.mutate(0) {
        _ = try $0.call(
          .send,
          Array(repeating: 1, count: 1 << 20),
          on: "t",
          to: [name],
          deadline: $1 + .seconds(5),
          now: $1
        )
      }
      try simulation.run(for: .milliseconds(pause))
    }
    #expect(count == 2)
  }

  @Test func `a small call doesn't wait for large ones on another topic`() throws {
    let cluster = try MessageCluster(2)
    cluster.simulation.conditions.nodeBandwidth = 2_500_000
    for _ in 0..<4 {
      try cluster.call(.send, String(repeating: "v", count: 1 << 20), to: [1], on: "large")
    }
    try cluster.run(for: .seconds(1))
    try cluster.ask("small", of: [1])
    try cluster.run(for: .milliseconds(100))
    #expect(cluster.calls.contains { $0.isQuestion })
    // The link was still full.
    #expect(cluster.calls.count { !$0.isQuestion } < 4)
  }

  @Test(.slow) func `a broadcast of 1 MiB takes five round trips on a long path`() throws {
    let simulation = try formed(8)
    simulation.conditions.latency = .fixed(.milliseconds(10))
    var count: Int = 0
    simulation.eventHandler = { if case .message(.broadcast) = $0.event { count += 1 } }
    for _ in 0..<6 {
      try simulation.run(for: .seconds(1))
      count = 0
      try simulation.mutate(0) {
        try $0.broadcast(Array(repeating: 1, count: 1 << 20), on: "t", now: $1)
      }
    }
    try simulation.run(for: .milliseconds(111))
    #expect(count == 8)
  }
}
