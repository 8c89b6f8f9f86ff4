import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

/// Tests a member that stalls again and again.
@Suite(.computing) struct StallTests {
  /// Returns a cluster whose last member has stalled five times, and how often that was reported.
  private func stalled(for seconds: Int) throws -> (simulation: Simulation, downCount: Int) {
    let simulation = try Simulation.formed(size: 5)
    for _ in 0..<5 {
      simulation.pause(4)
      try simulation.run(for: .seconds(seconds))
      simulation.resume(4)
      try simulation.run(for: .seconds(5))
    }
    return (simulation, simulation.engine(at: 0).metrics.flaps)
  }

  @Test(arguments: [4, 9]) func `it goes down only twice`(seconds: Int) throws {
    #expect(try stalled(for: seconds).downCount == 2)
  }

  @Test(arguments: [
    (4, CrashKind.process, 0, 20), (4, .host, 0, 13_000), (4, .host, 300, 4_000),
    (3, .host, 0, 4_000),
  ])
  func `only its own silence takes longer to detect, and only for a while`(
    victim: Int,
    kind: CrashKind,
    calmSeconds: Int,
    milliseconds: Int
  ) throws {
    let simulation = try stalled(for: 8).simulation
    let key = simulation.engine(at: victim).ownKey
    try simulation.run(for: .seconds(calmSeconds))
    simulation.crash(victim, kind)
    try simulation.run(for: .milliseconds(milliseconds))
    #expect(simulation.engine(at: 0).status(of: key)?.state == .down)
  }
}
