package import GrapevineSimulation

/// The base class of the checks that run only at the level `everything`, which keeps a ledger.
package class FullCheck {
  package unowned(unsafe) final let simulation: Simulation
  final let ledger: Ledger

  package required init(_ simulation: Simulation) {
    guard let ledger = simulation.recorder as? Ledger else {
      preconditionFailure("\(Self.self) needs a ledger")
    }
    self.simulation = simulation
    self.ledger = ledger
  }
}
