import GrapevineCore
import GrapevineSimulation

extension Simulation {
  /// Leaves as a real node does: once its vote isn't needed, or after ten seconds.
  func leaveWhenUnneeded(_ node: Int, stepsLeft: Int = 100, then: @escaping () -> Void) {
    guard isMember(node) else { return }
    let isPaused = state(of: node) == .paused
    guard isPaused || stepsLeft > 0 && read(node, { engine, _ in engine.isNeededAsVoter }) else {
      leave(node)
      return then()
    }
    if !isPaused { mutate(node) { try? $0.beginLeaving(now: $1) } }
    let key = read(node) { engine, _ in engine.ownKey }
    schedule(at: now + Duration.milliseconds(100)) { simulation in
      guard simulation.read(node, { engine, _ in engine.ownKey }) == key else { return }
      simulation.leaveWhenUnneeded(node, stepsLeft: stepsLeft - 1, then: then)
    }
  }
}
