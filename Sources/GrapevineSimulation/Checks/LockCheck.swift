package import GrapevineCore

/// Checks that a lock has at most one holder and that its epochs increase.
///
/// During a partition, two nodes may hold the same lock. If ``Simulation/checksLocks`` is off, such
/// a grant is counted but doesn't fail the run. The check trusts an engine to report whether it
/// still holds a lock.
package final class LockCheck: Check {
  package static var name: String { "locks" }
  package static var guarantee: String {
    "no two running nodes ever hold the same lock, and each grant has a higher epoch"
  }

  /// For each lock, the highest epoch granted so far.
  private var epochs: [LockID: LockEpoch] = [:]

  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .lockGranted(let id, let epoch) = event else { return }
    let otherHolders = simulation.holders(of: id).filter { $0 != node }
    let last = epochs[id] ?? 0
    epochs[id] = max(last, epoch)
    guard simulation.checksLocks else { return }
    if let holder = otherHolders.first {
      fail(node, "got lock \(id.rawValue) with epoch \(epoch) while node \(holder) holds it")
    } else if epoch <= last {
      fail(
        node,
        "got lock \(id.rawValue) with epoch \(epoch), but an earlier grant had epoch \(last)"
      )
    }
  }
}

extension Simulation {
  /// Returns the nodes that hold a lock, including paused nodes that would hold it if resumed now.
  package func holders(of id: LockID) -> [Int] {
    nodes.indices.filter { node in
      nodes[node].state.isAlive
        && read(node) { engine, now in
          engine.lockEpoch(of: id).map { engine.holds(id, epoch: $0, now: now) } == true
        }
    }
  }
}
