package import GrapevineCore

extension Simulation {
  /// Has a node respond to a call in the next step, as its program would; for event handlers.
  package func respond(
    to call: IncomingCall,
    at node: Int,
    with makeResponse: @escaping () -> CallResponse
  ) {
    plan(at: now, for: node) { simulation in
      guard simulation.state(of: node) == .running else { return }
      let response = makeResponse()
      // The program may have ended its own process.
      guard simulation.state(of: node) == .running else { return }
      simulation.mutate(node) { engine, now in try? engine.respond(response, to: call, now: now) }
    }
  }
}
