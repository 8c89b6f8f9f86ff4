import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Tests `minorityWait`, with which a node takes and keeps locks without a lease.
@Suite(.computing) struct MinorityWaitTests {
  @Test(arguments: [0, 10, 30])
  func `a follower that is cut off takes the lock only after the wait`(wait: Int) throws {
    let ring = try SimulatedRing(count: 3) { $1.minorityWait = .seconds(wait) }
    try ring.claim(at: 0)
    ring.simulation.isolate([2])
    try ring.claim(at: 2, for: Double(wait + 1))
    #expect(ring.holders == [0])
    try ring.run(6)
    #expect(ring.holders == [0, 2] && ring.status(at: 2).goesOn)
    ring.simulation.healAll()
    try ring.run(10)
    #expect(ring.holders == [2] && !ring.status(at: 2).goesOn)
  }

  @Test func `a holder keeps its epoch when a waiting follower returns`() throws {
    let ring = try SimulatedRing(count: 5) { $1.minorityWait = .seconds(30) }
    try ring.claim(at: 0)
    let epoch = try #require(ring.epoch(at: 0))
    ring.simulation.isolate([3, 4])
    try ring.claim(at: 4, for: 15)
    ring.simulation.healAll()
    try ring.run(25)
    #expect(ring.holders == [0] && ring.epoch(at: 0) == epoch)
  }

  @Test(arguments: [(2, [0]), (3, [0]), (5, [0, 1])])
  func `a holder that is cut off keeps its lock`(count: Int, side: [Int]) throws {
    let ring = try SimulatedRing(count: count) { $1.minorityWait = .seconds(30) }
    try ring.claim(at: 0)
    ring.simulation.isolate(side)
    try ring.run(60)
    #expect(ring.holders == [0])
  }

  @Test func `a paused holder gives way to the successor that has replaced it`() throws {
    let ring = try SimulatedRing(count: 3) { $1.minorityWait = .seconds(30) }
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.claim(at: 1, for: 6)
    ring.simulation.resume(0)
    try ring.run(1)
    #expect(ring.holders == [1])
  }

  @Test func `a mute node takes no lock once it has lost its own`() throws {
    let ring = try SimulatedRing(count: 5) { $1.minorityWait = .seconds(30) }
    try ring.claim(at: 0)
    ring.simulation.partitionOneWay(from: [0], to: [1, 2, 3, 4])
    try ring.claim(at: 1, for: 12)
    for _ in 0..<30 {
      try ring.claim(at: 0, for: 0.5)
      #expect(ring.holders == [1])
    }
  }

  @Test func `two sides get different epochs after a clock was ahead`() throws {
    let ring = try SimulatedRing(count: 2) { $1.minorityWait = .zero }
    ring.simulation.isolate([0])
    try ring.run(15)
    for node in 0...1 {
      ring.simulation.mutate(node) { $0.raiseEpoch(of: SimulatedRing.lock, to: 1 << 60, now: $1) }
      try ring.claim(at: node, for: 0)
    }
    try ring.run(0.1)
    let epochs = Set((0...1).compactMap(ring.epoch))
    #expect(epochs.count == 2 && epochs.allSatisfy { $0 > 1 << 60 })
  }
}

/// Tests whether a node with `stopsInMinority` counts as connected, and so is ready.
@Suite(.computing) struct StopsInMinorityTests {
  @Test(.slow, arguments: [3, 5, 9], [true, false])
  func `a deaf or mute holder stops until it is back`(count: Int, isDeaf: Bool) throws {
    let ring = try SimulatedRing(count: count) {
      ($1.stopsInMinority, $1.minorityWait) = (true, .zero)
    }
    try ring.claim(at: 0)
    let others = Array(1..<count)
    ring.simulation.partitionOneWay(from: isDeaf ? others : [0], to: isDeaf ? [0] : others)
    try ring.run(2)
    #expect(ring.holders == [])
    try ring.claim(at: 0, for: 50)
    #expect(ring.holders == [] && ring.connectivity(at: 0) == .minority)
    ring.simulation.healAll()
    try ring.run(20)
    #expect(ring.holders == [0] && ring.connectivity(at: 0) == .connected)
  }

  @Test(arguments: [(["node-1"], true), (["new-1"], false), (["new-1", "new-2"], true)])
  func `a survivor goes on with a host that returns, or with enough new ones`(
    names: [String],
    goesOn: Bool
  ) throws {
    let ring = try SimulatedRing(count: 3) { $1.stopsInMinority = true }
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.run(100)
    #expect(ring.connectivity(at: 0) == .minority)
    for name in names {
      ring.simulation.join(ring.simulation.add(name: name, generation: 2_000), to: 0)
    }
    try ring.run(10)
    #expect(ring.connectivity(at: 0) == (goesOn ? .connected : .minority))
  }

  @Test(arguments: [([1, 2], false), ([3, 4, 5, 6], true)])
  func `visitors count neither as answers nor as losses`(dead: [Int], goesOn: Bool) throws {
    let ring = try SimulatedRing(count: 3) { $1.stopsInMinority = true }
    for node in 3...6 {
      ring.simulation.mutate(ring.simulation.add(name: "node-\(node)")) {
        $0.becomeVisitor(now: $1)
      }
      ring.simulation.join(node, to: 0)
    }
    try ring.claim(at: 0, for: 5)
    for node in dead { ring.simulation.crash(node) }
    try ring.run(20)
    #expect(ring.holders == (goesOn ? [0] : []))
    #expect(ring.connectivity(at: 0) == (goesOn ? .connected : .minority))
  }

  @Test func `members that vanish while they drain stop nobody`() throws {
    let ring = try SimulatedRing(count: 3) { $1.stopsInMinority = true }
    for node in 1...2 { _ = try ring.simulation.mutate(node) { try $0.beginLeaving(now: $1) } }
    try ring.run(0.1)
    for node in 1...2 { ring.simulation.crash(node) }
    try ring.run(20)
    #expect(ring.connectivity(at: 0) == .connected)
  }

  @Test(arguments: [(5, CrashKind.process), (12, .process), (12, .host)])
  func `the only survivor goes on if it has seen the others end`(count: Int, kind: CrashKind) throws
  {
    let ring = try SimulatedRing(count: count) { $1.stopsInMinority = true }
    for node in 1..<count { ring.simulation.crash(node, kind) }
    try ring.run(30)
    #expect(ring.connectivity(at: 0) == (kind == .process ? .connected : .minority))
  }
}
