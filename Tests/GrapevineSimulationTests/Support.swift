import GrapevineCore
import GrapevineSimulation
import GrapevineTrials

/// An announcement with the majority flag, and without locks.
let voterAnnouncement: [UInt8] = [5] + Array(repeating: 0, count: 10)

extension Simulation {
  /// Creates a cluster of `node-0`, `node-1`, … in which the other nodes join `node-0`.
  static func cluster(
    _ count: Int,
    seed: UInt64,
    conditions: NetworkConditions = NetworkConditions(),
    configuration: GossipConfiguration = GossipConfiguration()
  ) -> Simulation {
    let simulation = Simulation(seed: seed, conditions: conditions)
    for index in 0..<count {
      simulation.add(name: "node-\(index)", configuration: configuration)
    }
    for node in 1..<count {
      simulation.addSeeds(node, [0])
      simulation.join(node, to: 0)
    }
    return simulation
  }

  /// The outcome of a node's join request, or nil if the join hasn't finished.
  func outcome(of ticket: JoinTicket, at node: Int) -> JoinOutcome? {
    for observed in events(of: node) {
      if case .joinFinished(ticket, let outcome) = observed.event { return outcome }
    }
    return nil
  }

  /// The member events that a node has emitted, oldest first.
  func memberEvents(of node: Int) -> [Event] {
    events(of: node).compactMap { observed in
      if case .member(let event) = observed.event { event } else { nil }
    }
  }

  /// Whether the node has reported that another process took over its name.
  func isSuperseded(_ node: Int) -> Bool {
    events(of: node).contains { observed in
      if case .superseded = observed.event { true } else { false }
    }
  }
}
