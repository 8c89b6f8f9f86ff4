package import GrapevineCore

/// Lets simulated applications respond to incoming calls.
extension Simulation {
  /// Responds to a call in a separate simulation step, so that event handlers can use this method.
  package func respond(
    to call: IncomingCall,
    at node: Int,
    with makeResponse: @escaping () -> CallResponse
  ) {
    schedule(at: now, for: node) { simulation in
      guard simulation.state(of: node) == .running else { return }
      let response = makeResponse()
      // `makeResponse` may have crashed the node's own process.
      guard simulation.state(of: node) == .running else { return }
      simulation.mutate(node) { engine, now in try? engine.respond(response, to: call, now: now) }
    }
  }
}
