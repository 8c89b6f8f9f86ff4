import GrapevineCore

/// Owns a run's checks and dispatches callbacks to them.
final class Checks {
  private var all: [any Check] = []
  // Each frequent callback has its own list of subscribers, because calling every check would take
  // a fifth of the run time. A check that doesn't implement a callback is unsubscribed on the first
  // call.
  @exclusivity(unchecked) var packetChecks: [any Check] = []
  @exclusivity(unchecked) var eventChecks: [any Check] = []
  @exclusivity(unchecked) var inputChecks: [any Check] = []
  @exclusivity(unchecked) var sampleChecks: [any Check] = []

  /// Creates the checks, which need a reference to the fully initialized simulation.
  func setUp(_ types: [any Check.Type], in simulation: Simulation) {
    all = types.map { $0.init(simulation) }
    (packetChecks, eventChecks, inputChecks, sampleChecks) = (all, all, all, all)
  }

  func didStart(_ node: Int, in simulation: Simulation) {
    simulation.recorder?.recordStart(node, simulation.nodes[node].engine)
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
    simulation.recorder?.record(event, by: node)
  }

  func didHandle(_ input: Input, _ engine: Engine, at node: Int, in simulation: Simulation) {
    simulation.recorder?.recordStatusChanges(of: node, engine)
    for check in inputChecks { check.didHandle(input, engine, at: node) }
    if let sample = simulation.recorder?.sampleMember(at: node, engine) {
      for check in sampleChecks { check.didSample(sample, at: node) }
    }
  }

  func inspect(_ node: Int, in simulation: Simulation) {
    guard simulation.recorder != nil else { return }
    let engine = simulation.nodes[node].engine
    let members = engine.members(now: simulation.clockReading(of: node)).map(\.keepingEndedKeys)
    for check in all { check.inspect(members, engine, of: node) }
  }

  func didConverge(_ group: [Int]) {
    for check in all { check.didConverge(group) }
  }
}
