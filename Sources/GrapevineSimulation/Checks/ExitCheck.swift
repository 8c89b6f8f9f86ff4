package import GrapevineCore

/// Checks that a node reports a process exit only if that process has really ended.
///
/// No fault excuses a false report: not a firewall, a proxy, a pause or a partition.
package final class ExitCheck: Check {
  package static var name: String { "exits" }
  package static var guarantee: String {
    "a member is declared down by the fast way only if its process has ended"
  }

  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .detail(.down(let id, by: .exit)) = event, !simulation.faults.hasEnded(id) else {
      return
    }
    fail(node, "reports that the process of \(id) has ended, but it runs")
  }
}
