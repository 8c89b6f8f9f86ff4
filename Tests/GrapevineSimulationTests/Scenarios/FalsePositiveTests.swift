import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Faults that must not get a live member declared down, or may do so only temporarily.
@Suite(.slow, .computing) struct FalsePositiveTests {
  @Test func `no member is declared down when each node has a one-way link failure`() throws {
    let count = Scale.nodeCount
    let (simulation, watch) = try Simulation.settled(count, seed: 1_31)
    // The offset varies, so that some of the cut links lead to an observer.
    for node in 0..<count {
      simulation.partitionOneWay(from: [node], to: [(node + 1 + node % 5) % count])
    }
    try simulation.run(for: .seconds(Scale.pick(100, usual: 600, full: 600)))
    #expect(watch.downs.isEmpty)
    report("one-way cuts: \(simulation.sum(\.accusationsOut)) accusations, peak", simulation)
  }

  @Test func `a member stays live when any one of its links fails in one direction`() throws {
    let count = 8
    let (simulation, watch) = try Simulation.settled(count, seed: 1_32)
    for other in 1..<count {
      for (source, target) in [(0, other), (other, 0)] {
        let cut = simulation.partitionOneWay(from: [source], to: [target])
        try simulation.run(for: .seconds(Scale.pick(15, usual: 45, full: 600)))
        simulation.heal(cut)
      }
    }
    #expect(watch.downs.isEmpty)
  }

  @Test func `a TCP-only member is reported at most once per node, and stays live`()
    throws
  {
    let (simulation, watch) = try Simulation.settled(8, seed: 1_33)
    simulation.checksFalsePositives = false
    let id = simulation.engine(at: 7).localID
    for other in 0..<7 {
      simulation.setLink(between: 7, and: other, LinkRule(datagramSizeLimit: 0))
    }
    try simulation.run(for: .seconds(Scale.pick(60, usual: 120, full: 600)))
    #expect(watch.downs.isEmpty)
    let tellers = watch.streamOnly.filter { $0.member == id }.map(\.node)
    #expect(!tellers.isEmpty)
    #expect(Set(tellers).count == tellers.count, "told by \(tellers)")
  }

  @Test func `a node that can send but not receive gets no other member declared down`()
    throws
  {
    for seed in 0..<Scale.pick(2 as UInt64, usual: 10, full: 100) {
      let count = 8
      let (simulation, watch) = try Simulation.settled(count, seed: 1_370 + seed)
      simulation.checksFalsePositives = false
      let id = simulation.engine(at: 3).localID
      let others = (0..<count).filter { $0 != 3 }
      simulation.partitionOneWay(from: others, to: [3])
      try simulation.run(for: .seconds(60))
      for told in watch.downs where told.node != 3 {
        #expect(told.event.member == id, "seed \(seed): \(told.event) at \(told.node)")
      }
      simulation.healAll()
      try simulation.run(for: .seconds(30))
      #expect(simulation.agree(Array(0..<count)), "seed \(seed)")
    }
  }

  @Test(arguments: [1, 2])
  func `a briefly isolated node gets no healthy member declared down`(count: Int) throws {
    let stepCount = Scale.pick(20 as UInt64, full: 200)
    for step in stride(from: 0, to: stepCount, by: Scale.pick(5, usual: 1, full: 1)) {
      let (simulation, watch) = try Simulation.settled(8, seed: 1_390 + step)
      simulation.checksFalsePositives = false
      let cut = Array(0..<count)
      let ids = Set(cut.map { simulation.engine(at: $0).localID })
      simulation.isolate(cut)
      // The partition ends around the time when the isolated nodes declare all others down.
      let tenths = Scale.pick(20 + 3 * step, full: 20 + step / 3)
      try simulation.run(for: .milliseconds(Int64(100 * tenths)))
      simulation.healAll()
      try simulation.run(for: .seconds(20))
      for told in watch.downs where told.node >= count {
        #expect(ids.contains(told.event.member), "step \(step): \(told.event) at \(told.node)")
      }
    }
  }

  @Test func `a node that has left ignores an isolated member's down declarations`() throws {
    for seed in 0..<Scale.pick(2 as UInt64, usual: 10, full: 100) {
      let (simulation, watch) = try Simulation.settled(8, seed: 1_380 + seed)
      let id = simulation.engine(at: 3).localID
      simulation.leave(0)
      simulation.isolate([3])
      try simulation.run(for: .seconds(20))
      simulation.healAll()
      try simulation.run(for: .seconds(20))
      for told in watch.downs where told.node == 0 {
        #expect(told.event.member == id, "seed \(seed): \(told.event)")
      }
    }
  }

  @Test func `a one-second pause gets no member declared down`() throws {
    for seed in 0..<Scale.pick(1 as UInt64, usual: 3, full: 20) {
      let (simulation, watch) = try Simulation.settled(Scale.nodeCount, seed: 1_340 + seed)
      for node in 0..<8 {
        simulation.pause(node)
        try simulation.run(for: .seconds(1))
        simulation.resume(node)
        try simulation.run(for: .seconds(5))
      }
      #expect(watch.downs.isEmpty, "seed \(seed)")
    }
  }

  @Test
  func `a long-paused node is declared down, suspects no one, and is up 2 s after resuming`()
    throws
  {
    for seed in 0..<Scale.pick(1 as UInt64, usual: 3, full: 20) {
      let count = Scale.nodeCount
      let (simulation, watch) = try Simulation.settled(count, seed: 1_350 + seed)
      let id = simulation.engine(at: 3).localID
      let accusations = simulation.engine(at: 3).metrics.accusationsOut
      simulation.pause(3)
      try simulation.run(for: .seconds(30))
      for node in 0..<count where node != 3 {
        #expect(watch.count(.down(id), at: node) == 1, "seed \(seed), node \(node)")
      }
      simulation.resume(3)
      let time = try simulation.time(within: .seconds(20)) { simulation in
        (0..<count).allSatisfy { node in
          node == 3 || simulation.member(named: id.name, at: node)?.isLive == true
        }
      }
      report("seed \(seed): up \(text(time)), peak", simulation)
      #expect(try #require(time) <= .seconds(2), "seed \(seed)")
      try simulation.run(for: .seconds(30))
      #expect(simulation.engine(at: 3).metrics.accusationsOut == accusations)
      #expect(watch.downs.allSatisfy { $0.node != 3 && $0.event.member == id })
      #expect(simulation.agree(Array(0..<count)))
    }
  }

  @Test(arguments: [0, 10, 25] as [UInt64])
  func `packet loss of up to 25 percent gets no member declared down`(percent: UInt64) throws {
    var conditions = NetworkConditions()
    conditions.loss = .percent(percent)
    // The full-size run lasts a simulated day, so it skips the expensive checks.
    let simulation = Simulation(
      seed: 1_36 + percent,
      conditions: conditions,
      checking: Scale.isFull ? .limits : .everything
    )
    for index in 0..<Scale.nodeCount { simulation.add(name: "node-\(index)") }
    for node in 1..<Scale.nodeCount { simulation.join(node, to: 0) }
    let watch = Watch(simulation)
    try simulation.run(for: Scale.pick(.seconds(100), usual: .seconds(600), full: .seconds(86_400)))
    #expect(watch.downs.isEmpty)
    #expect(simulation.engine(at: 0).liveMemberCount == Scale.nodeCount)
    report(
      "\(percent) % loss: \(simulation.sum(\.suspicions)) looked into, "
        + "\(simulation.sum(\.accusationsOut)) accused, \(watch.downs.count) down; peak",
      simulation
    )
  }
}
