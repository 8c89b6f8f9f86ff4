import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Tests `StaleMemberCheck`, mostly with shortened time limits.
@Suite(.computing) struct StaleMemberCheckTests {
  private func settled() throws -> Simulation {
    let simulation = Simulation.cluster(5, seed: 73)
    try simulation.requireConvergence(within: .seconds(20))
    return simulation
  }

  private func ghosts(
    _ simulation: Simulation,
    detection: Duration = StaleMemberCheck.detectionLimit,
    oblivion: Duration = StaleMemberCheck.removalLimit
  ) -> Violation? {
    do throws(Violation) {
      try simulation.requireNoStaleMembers(detection: detection, removal: oblivion)
      return nil
    } catch {
      return error
    }
  }

  @Test func `a crashed member that is listed as live beyond the time limit is a violation`() throws
  {
    let simulation = try settled()
    #expect(ghosts(simulation, detection: .zero, oblivion: .zero) == nil)
    simulation.crash(4)
    #expect(ghosts(simulation) == nil)
    let violation = try #require(ghosts(simulation, detection: .zero))
    #expect(violation.check == StaleMemberCheck.name)
    #expect(violation.detail.contains("node-4#1"))
  }

  @Test func `the time limit starts when the last obstructing partition heals`() throws {
    let simulation = try settled()
    simulation.crash(4)
    simulation.isolate([0, 1, 2, 3])
    try simulation.run(for: .seconds(1))
    #expect(ghosts(simulation, detection: .milliseconds(500)) != nil)
    simulation.healAll()
    simulation.isolate([0, 1])
    try simulation.run(for: .seconds(1))
    #expect(ghosts(simulation, detection: .milliseconds(500)) == nil)
    simulation.healAll()
    try simulation.run(for: .seconds(1))
    #expect(ghosts(simulation, detection: .milliseconds(500)) != nil)
  }

  @Test func `a member that left is removed in time, also by a node that joins later`() throws {
    let simulation = try settled()
    simulation.leave(4)
    try simulation.run(for: .seconds(61))
    #expect(ghosts(simulation) == nil)
    simulation.crash(4, .process)
    let late = simulation.add(name: "late")
    simulation.join(late, to: 0)
    try simulation.run(for: .seconds(65))
    #expect(ghosts(simulation) == nil)
    for node in [0, 1, 2, 3, late] {
      #expect(simulation.member(named: "node-4", at: node) == nil)
    }
  }

  @Test func `a member that has just left may be listed, but only until the removal limit`() throws
  {
    let simulation = try settled()
    simulation.leave(4)
    try simulation.run(for: .seconds(62))
    let other = try settled()
    other.leave(4)
    try other.run(for: .seconds(2))
    #expect(ghosts(other, detection: .zero) == nil)
    #expect(ghosts(other, oblivion: .seconds(-59))?.detail.contains("forgotten") == true)
  }

  @Test func `a previous instance is stale until the new instance replaces it`() throws {
    let simulation = try settled()
    simulation.crash(4, .process)
    simulation.restart(4, generation: 2)
    #expect(ghosts(simulation, detection: .zero)?.detail.contains("node-4#1") == true)
    simulation.join(4, to: 0)
    try simulation.requireConvergence(within: .seconds(10))
    #expect(ghosts(simulation, detection: .zero, oblivion: .zero) == nil)
  }

  @Test func `the survivor of a name conflict is not stale`() throws {
    for generation in [1, 2] as [UInt64] {
      let simulation = try settled()
      let rival = simulation.add(name: "node-4", generation: generation)
      simulation.join(rival, to: 0)
      try simulation.run(for: .seconds(30))
      #expect(ghosts(simulation, detection: .zero, oblivion: .zero) == nil)
    }
  }
}
