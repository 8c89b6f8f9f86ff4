import GrapevineCore

/// The base class of checks, each of which verifies one guarantee of the engine during a run.
///
/// To add a check, write a final subclass in its own file and add it to ``allChecks``. Give it a
/// name and a guarantee, and override the callbacks that it needs, without calling `super`. Report
/// violations with ``fail(_:_:)``. A check keeps its own state. The simulation's ``Ledger`` has the
/// ground truth (writes, emitted events and status changes), and its ``FaultLog`` has the faults.
///
/// Some facts are known only to the engine, so a check has to trust them. If the engine is
/// consistently wrong about such a fact, the check can't find the bug. Each check's comment
/// therefore lists the facts that the check trusts. Trust as little as you can.
///
/// Work after each input must be cheap, about a hundred instructions. Do more expensive work on a
/// sample or in a full inspection. One node is inspected each second, round robin, and all nodes
/// are inspected whenever a scenario calls `verify`.
package class Check: Guarantee {
  package class var name: String { preconditionFailure("\(self) has no name") }
  package class var guarantee: String { preconditionFailure("\(self) has no guarantee") }
  /// Whether the check also runs at the `limits` level.
  ///
  /// The ledger isn't kept at that level, so such a check must work without the ledger.
  package class var isAlwaysEnabled: Bool { false }

  /// The simulation that owns this check.
  unowned(unsafe) final let simulation: Simulation

  package required init(_ simulation: Simulation) {
    self.simulation = simulation
  }

  /// Records that a node has violated the guarantee.
  final func fail(_ node: Int, _ detail: String) {
    simulation.fail(Self.self, node, detail)
  }

  /// Unsubscribes the check from a frequent callback.
  private func unsubscribe(_ list: ReferenceWritableKeyPath<Checks, [Check]>) {
    simulation.checks[keyPath: list].removeAll { $0 === self }
  }

  // MARK: Callbacks

  /// Called when a process starts, so that the check can reset its state for that node.
  func didStart(_ node: Int) {}

  /// Called when an engine sends a packet.
  func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    unsubscribe(\.packetChecks)
  }

  /// Called when an engine queues bytes on a stream, with the new size of the queue.
  func didQueue(_ size: Int, by node: Int) {}

  /// Called when an engine emits an event, before the ledger records it.
  func didEmit(_ event: EngineEvent, by node: Int) { unsubscribe(\.eventChecks) }

  /// Called after an engine has handled an input and its outputs have been drained.
  func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    unsubscribe(\.inputChecks)
  }

  /// Called after an input, with a sample: a random member and possibly one of its keys.
  func didSample(_ sample: MemberSample, at node: Int) { unsubscribe(\.sampleChecks) }

  /// Inspects a node's full state, except at the `limits` level.
  ///
  /// `members` contains every member that the node lists.
  func inspect(_ members: [Member], _ engine: Engine, of node: Int) {}

  /// Called when `verify` finds that all nodes in a group have converged.
  func didConverge(_ group: [Int]) {}
}

/// All checks, in the order in which they receive callbacks.
package var allChecks: [Check.Type] {
  [
    LimitCheck.self, DeadlineCheck.self, MemoryCheck.self, InvariantCheck.self, ExchangeCheck.self,
    CodecCheck.self, OwnerCheck.self, NameCheck.self, EventOrderCheck.self, VersionCheck.self,
    ValueCheck.self, DeletionCheck.self, ReadCheck.self, OverwriteCheck.self,
    FalsePositiveCheck.self,
    ExitCheck.self, SuspicionCheck.self, CorroborationCheck.self, MemberStatusCheck.self,
    ConvergenceCheck.self,
    ReplicationCheck.self, StaleMemberCheck.self, MembershipCheck.self, LockCheck.self,
  ]
}

/// The kind of input that an engine handled.
enum Input {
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

/// A sampled read of one member that a node lists.
struct MemberSample {
  /// The member's index in `History.identities`.
  let identity: Int
  /// The progress of the node's replica, or nil if the node doesn't know the member.
  let progress: Progress?
  /// The sampled key, or nil if no key was read.
  let key: Key?

  struct Key {
    let index: Int
    let name: String
    /// The version in the node's latest event for this key.
    let reportedVersion: Version
    /// The entry that the node returned, if any.
    let entry: Entry?
  }
}
