import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

struct CachedListTests {
  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  private func add(_ name: String, generation: UInt64) -> Int {
    var configuration = GossipConfiguration()
    configuration.memberExpiry = .seconds(3)
    return simulation.add(name: name, generation: generation, configuration: configuration)
  }

  private func start(withEntries: Bool) {
    simulation.mutate(add("m", generation: 1)) { engine, now in
      engine.beginCachingMembers(withEntries: withEntries, now: now)
      engine.finishCaching(
        engine.members(withEntries: withEntries, now: now),
        withEntries: withEntries
      )
    }
  }

  private func cached(withEntries: Bool = true) -> [Member]? {
    simulation.mutate(0) { $0.cachedMembers(withEntries: withEntries, now: $1) }
  }

  @Test(arguments: [true, false])
  func `a cached list equals a new one while members come, write and go`(withEntries: Bool) throws {
    start(withEntries: withEntries)
    var random = Xoshiro256(seed: 2)
    var running: [String: Int] = [:]
    for step: UInt64 in 1...100 {
      let name = ["a", "b", "x", "y", "\u{E9}"][random.index(5)]
      switch (running[name], random.index(3)) {
      case (nil, _):
        let node = add(name, generation: step)
        simulation.join(node, to: 0)
        running[name] = node
      case (let node?, 0):
        simulation.crash(node, .process)
        running[name] = nil
      case (let node?, let choice): try simulation.set(choice == 1 ? node : 0, "step", "\(step)")
      }
      try simulation.run(for: .milliseconds(700))
      let fresh = simulation.read(0) { $0.members(withEntries: withEntries, now: $1) }
      #expect(cached(withEntries: withEntries) == fresh)
    }
  }

  @Test(.slow) func `a list is dropped if too many members have changed`() throws {
    start(withEntries: true)
    for number in 0...CachedMemberList.changeLimit {
      let node = add("\(number)", generation: 1)
      simulation.join(node, to: 0)
      try simulation.run(for: .milliseconds(10))
      simulation.crash(node)
    }
    #expect(simulation.engine(at: 0).memberCount > CachedMemberList.changeLimit && cached() == nil)
  }

  @Test func `only an outdated list is dropped if nobody reads it`() throws {
    start(withEntries: true)
    let time = GossipConfiguration().interval * (CachedMemberList.roundLimit + 3)
    try simulation.run(for: time)
    #expect(cached()?.count == 1)
    try simulation.set(0, "key", "value")
    try simulation.run(for: time)
    #expect(cached() == nil)
  }
}
