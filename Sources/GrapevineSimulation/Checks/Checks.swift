import GrapevineCore

/// Owns a run's checks and dispatches callbacks to them.
final class Checks {
  private var all: [Check] = []
  // The subscribers of the frequent callbacks, since calling every check took a fifth of the run
  // time. A check that doesn't override a callback is unsubscribed on the first call.
  @exclusivity(unchecked) var packetChecks: [Check] = []
  @exclusivity(unchecked) var eventChecks: [Check] = []
  @exclusivity(unchecked) var inputChecks: [Check] = []
  @exclusivity(unchecked) var readingChecks: [Check] = []

  /// Creates the checks, which need a reference to the fully initialized simulation.
  func begin(in simulation: Simulation) {
    all = allChecks.filter { simulation.checking == .everything || $0.isForMeasuring }
      .map { $0.init(simulation) }
    (packetChecks, eventChecks, inputChecks, readingChecks) = (all, all, all, all)
  }

  func started(_ node: Int, in simulation: Simulation) {
    if simulation.checking == .everything {
      simulation.ledger.started(node, simulation.nodes[node].engine)
    }
    for check in all { check.started(node) }
  }

  func sent(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    for check in packetChecks { check.sent(packet, from: node, to: target) }
  }

  func queued(_ size: Int, by node: Int) {
    for check in all { check.queued(size, by: node) }
  }

  func told(_ event: EngineEvent, by node: Int, in simulation: Simulation) {
    for check in eventChecks { check.told(event, by: node) }
    if simulation.checking == .everything { simulation.ledger.take(event, by: node) }
  }

  func took(_ input: Input, _ engine: Engine, at node: Int, in simulation: Simulation) {
    if simulation.checking == .everything { simulation.ledger.noteWords(of: node, engine) }
    for check in inputChecks { check.took(input, engine, at: node) }
    if simulation.checking == .everything, let reading = simulation.ledger.draw(at: node, engine) {
      for check in readingChecks { check.read(reading, at: node) }
    }
  }

  func inspect(_ node: Int, in simulation: Simulation) {
    guard simulation.checking == .everything else { return }
    let engine = simulation.nodes[node].engine
    let members = engine.members(now: simulation.clockReading(of: node))
    for check in all { check.inspect(members, engine, of: node) }
  }

  func agreed(_ group: [Int]) {
    for check in all { check.agreed(group) }
  }
}

/// State kept for each node's current process.
struct PerNode<State> {
  private var states: [State] = []

  /// Sets the initial state for a node's first or restarted process.
  mutating func begin(_ node: Int, _ state: State) {
    if node == states.count {
      states.append(state)
    } else {
      states[node] = state
    }
  }

  subscript(node: Int) -> State {
    _read { yield states[node] }
    _modify { yield &states[node] }
  }
}
