package import GrapevineCore
package import GrapevineSimulation

/// Checks that an engine's tables and queues stay within their configured limits.
///
/// It trusts the engine to report whether an indirect probe for another node has timed out.
package final class MemoryCheck: FullCheck, Check {
  package static var name: String { "memory" }
  package static var guarantee: String {
    "after each input members, tombstones, probes, updates, others' state, streams and queues are "
      + "within their limits, and indirect probes for others are dropped in time"
  }

  /// For each node, how many relay requests it has accepted.
  private var relayCounts = PerNode<Int>()

  package func didStart(_ node: Int) {
    relayCounts.reset(node, 0)
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    let configuration = simulation.nodes[node].configuration
    do throws(BrokenInvariant) {
      try engine.verifyLimits(of: configuration)
    } catch {
      fail(node, "exceeds a limit: \(error)")
    }
    guard engine.node.outbox.metrics.relaysIn != relayCounts[node] else { return }
    relayCounts[node] = engine.node.outbox.metrics.relaysIn
    if engine.hasStaleRelay {
      fail(node, "still holds an indirect probe whose answer would come too late")
    }
  }
}
