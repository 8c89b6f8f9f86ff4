import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Batches of nodes that join and then leave together.
@Suite(.slow, .computing) struct LeaveTests {
  private static func report(of node: Int, _ simulation: Simulation) -> [MemberID]? {
    for observed in simulation.events(of: node) {
      if case .leaveFinished(_, let acknowledged) = observed.event { return acknowledged }
    }
    return nil
  }

  @Test func `every leave is acknowledged while many nodes join and leave`() throws {
    let stayers = 0..<5
    let simulation = Simulation.cluster(stayers.count, seed: 93)
    simulation.checksFalsePositives = false
    try simulation.requireConvergence(within: .seconds(10))
    for batch in 0..<5 {
      let guests = (0..<25).map { index in
        let node = simulation.add(
          name: "guest-\(batch)-\(index)",
          generation: UInt64(batch + 2) * 1_000
        )
        simulation.join(node, to: index % stayers.count)
        return node
      }
      try simulation.run(for: .seconds(1))
      for guest in guests { simulation.leave(guest) }
      // Each process exits as soon as its leave has finished.
      var left = guests
      for _ in 0..<2_000 where !left.isEmpty {
        try simulation.run(for: .milliseconds(5))
        for guest in left {
          guard let acknowledged = Self.report(of: guest, simulation) else { continue }
          #expect(!acknowledged.isEmpty, "guest \(guest) of batch \(batch)")
          simulation.crash(guest, .process)
          left.removeAll { $0 == guest }
        }
      }
      #expect(left.isEmpty)
    }
    try simulation.run(for: .seconds(2))
    for node in stayers {
      #expect(simulation.engine(at: node).liveMemberCount == stayers.count)
    }
  }
}
