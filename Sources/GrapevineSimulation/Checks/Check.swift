package import GrapevineCore

/// Verifies one guarantee of the engine during a run.
///
/// To add a check, write a final class in its own file in `eval/Trials/Checks`, and add it to
/// `allChecks`. Give it a name and a guarantee, and implement the callbacks that it needs. Report
/// violations with ``fail(_:_:)``. A check keeps its own state. The `Ledger` has the ground truth
/// (writes, emitted events and status changes), and the simulation's ``FaultLog`` has the faults.
///
/// Some facts are known only to the engine, so a check has to trust them. If the engine is
/// consistently wrong about such a fact, the check can't find the bug. Each check's comment
/// therefore lists the facts that the check trusts. Trust as little as you can.
///
/// Work after each input must be cheap, about a hundred instructions. Do more expensive work on a
/// sample or in a full inspection. One node is inspected each second, round robin, and all nodes
/// are inspected whenever a scenario calls `verify`.
package protocol Check: AnyObject, Guarantee {
  /// The simulation that owns this check.
  var simulation: Simulation { get }

  init(_ simulation: Simulation)

  /// Called when a process starts, so that the check can reset its state for that node.
  func didStart(_ node: Int)

  /// Called when an engine sends a packet.
  func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint)

  /// Called when an engine queues bytes on a stream, with the new size of the queue.
  func didQueue(_ size: Int, by node: Int)

  /// Called when an engine emits an event, before the recorder sees it.
  func didEmit(_ event: EngineEvent, by node: Int)

  /// Called after an engine has handled an input and its outputs have been drained.
  func didHandle(_ input: Input, _ engine: Engine, at node: Int)

  /// Called after an input, with the recorder's sample of a member.
  func didSample(_ sample: MemberSample, at node: Int)

  /// Inspects a node's full state, if the run has a recorder.
  ///
  /// `members` contains every member that the node lists.
  func inspect(_ members: [Member], _ engine: Engine, of node: Int)

  /// Called when `verify` finds that all nodes in a group have converged.
  func didConverge(_ group: [Int])
}

extension Check {
  /// Records that a node has violated the guarantee.
  package func fail(_ node: Int, _ detail: String) {
    simulation.fail(Self.self, node, detail)
  }

  package func didStart(_ node: Int) {}
  package func didQueue(_ size: Int, by node: Int) {}
  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {}
  package func didConverge(_ group: [Int]) {}

  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    unsubscribe(\.packetChecks)
  }

  package func didEmit(_ event: EngineEvent, by node: Int) { unsubscribe(\.eventChecks) }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    unsubscribe(\.inputChecks)
  }

  package func didSample(_ sample: MemberSample, at node: Int) { unsubscribe(\.sampleChecks) }

  /// Unsubscribes the check from a frequent callback.
  private func unsubscribe(_ list: ReferenceWritableKeyPath<Checks, [any Check]>) {
    simulation.checks[keyPath: list].removeAll { $0 === self }
  }
}

/// The kind of input that an engine handled.
package enum Input {
  /// The process has started.
  case start
  /// The application called the engine.
  case call
  /// The application changed the node's own state.
  case update
  /// The engine's deadline passed, and it reported the next one.
  case deadline(next: Instant)
  /// A stream event occurred.
  case stream
  case datagram(PacketKind?, size: Int, source: Endpoint)
}
