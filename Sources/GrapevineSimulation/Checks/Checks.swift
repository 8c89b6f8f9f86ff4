import GrapevineCore

/// Owns a run's checks and dispatches callbacks to them.
final class Checks {
  private var all: [Check] = []
  // Each frequent callback has its own list of subscribers, because calling every check would take
  // a fifth of the run time. A check that doesn't override a callback is unsubscribed on the first
  // call.
  @exclusivity(unchecked) var packetChecks: [Check] = []
  @exclusivity(unchecked) var eventChecks: [Check] = []
  @exclusivity(unchecked) var inputChecks: [Check] = []
  @exclusivity(unchecked) var sampleChecks: [Check] = []

  /// Creates the checks, which need a reference to the fully initialized simulation.
  func setUp(in simulation: Simulation) {
    all = allChecks.filter { simulation.checking == .everything || $0.isAlwaysEnabled }
      .map { $0.init(simulation) }
    (packetChecks, eventChecks, inputChecks, sampleChecks) = (all, all, all, all)
  }

  func didStart(_ node: Int, in simulation: Simulation) {
    if simulation.checking == .everything {
      simulation.ledger.recordStart(node, simulation.nodes[node].engine)
    }
    for check in all { check.didStart(node) }
  }

  func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    for check in packetChecks { check.didSend(packet, from: node, to: target) }
  }

  func didQueue(_ size: Int, by node: Int) {
    for check in all { check.didQueue(size, by: node) }
  }

  func didEmit(_ event: EngineEvent, by node: Int, in simulation: Simulation) {
    for check in eventChecks { check.didEmit(event, by: node) }
    if simulation.checking == .everything { simulation.ledger.record(event, by: node) }
  }

  func didHandle(_ input: Input, _ engine: Engine, at node: Int, in simulation: Simulation) {
    if simulation.checking == .everything {
      simulation.ledger.recordStatusChanges(of: node, engine)
    }
    for check in inputChecks { check.didHandle(input, engine, at: node) }
    if simulation.checking == .everything,
      let sample = simulation.ledger.sampleMember(at: node, engine)
    {
      for check in sampleChecks { check.didSample(sample, at: node) }
    }
  }

  func inspect(_ node: Int, in simulation: Simulation) {
    guard simulation.checking == .everything else { return }
    let engine = simulation.nodes[node].engine
    let members = engine.members(now: simulation.clockReading(of: node))
    for check in all { check.inspect(members, engine, of: node) }
  }

  func didConverge(_ group: [Int]) {
    for check in all { check.didConverge(group) }
  }
}

/// State kept for each node's current process.
package struct PerNode<State> {
  private var states: [State] = []

  package init() {}

  /// Sets the initial state for a node's first or restarted process.
  package mutating func reset(_ node: Int, _ state: State) {
    if node == states.count {
      states.append(state)
    } else {
      states[node] = state
    }
  }

  package subscript(node: Int) -> State {
    _read { yield states[node] }
    _modify { yield &states[node] }
  }
}
