package import GrapevineCore
package import GrapevineSimulation

/// Checks that an engine's internal state is self-consistent, without consulting the ledger.
package final class InvariantCheck: FullCheck, Check {
  package static var name: String { "invariants" }
  package static var guarantee: String {
    "the state that an engine stores is consistent: sums, orders, counts, windows and indexes"
  }

  /// One in this many inputs is followed by a check of the engine's entire state.
  private static let samplePeriod = 512

  private var inputCount = 0

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    inputCount += 1
    if inputCount % Self.samplePeriod == 0 { verify(engine, at: node) }
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    verify(engine, at: node)
  }

  private func verify(_ engine: Engine, at node: Int) {
    let configuration = simulation.nodes[node].configuration
    do throws(BrokenInvariant) {
      try engine.verifyInvariants(of: configuration)
    } catch {
      fail(node, "\(error)")
    }
  }
}
