import GrapevineCore

/// A promise of the engine that a run verifies.
///
/// To add one, write a final subclass in a file of its own and add it to ``allChecks``. Give it a
/// name and a reason, and override the methods of those moments that it wants to see, without a
/// call of `super`. It keeps what it must remember itself; what is true (who wrote what, what a
/// node told, who said what of whom) is in the simulation's ``Ledger``, and what was done to nodes
/// in its ``FaultLog``. It says what it finds by ``fail(_:_:)``.
///
/// Some facts only the engine itself knows. The comment of a check says which of them it trusts: a
/// mistake that an engine reports consistently isn't found there. Trust as little as you can.
///
/// What it does after each input must be cheap, a hundred instructions or so: what costs more is
/// done to a sample, or when a node is inspected as a whole, which happens once a second to one
/// node in turn, and to all of them whenever a scenario verifies.
package class Check {
  /// What it is called in a failure.
  package class var name: String { preconditionFailure("\(self) has no name") }
  /// The promise, as a sentence.
  package class var reason: String { preconditionFailure("\(self) has no reason") }
  /// Says whether runs that only measure verify it, too; it must not need the ledger then.
  package class var isForMeasuring: Bool { false }

  /// The run, which owns its checks.
  unowned(unsafe) final let simulation: Simulation

  package required init(_ simulation: Simulation) {
    self.simulation = simulation
  }

  /// Notes that a node has broken the promise.
  final func fail(_ node: Int, _ detail: String) {
    simulation.fail(Self.self, node, detail)
  }

  /// Takes the check off the list of those that see a frequent moment.
  private func leave(_ list: ReferenceWritableKeyPath<Checks, [Check]>) {
    simulation.checks[keyPath: list].removeAll { $0 === self }
  }

  // MARK: Moments

  /// A process starts: what a check keeps of its node is about an earlier one.
  func started(_ node: Int) {}

  /// An engine sends.
  func sent(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    leave(\.packetChecks)
  }

  /// An engine has queued bytes on a stream, of which `size` wait now.
  func queued(_ size: Int, by node: Int) {}

  /// An engine tells something; the ledger takes it after the checks have seen it.
  func told(_ event: EngineEvent, by node: Int) { leave(\.eventChecks) }

  /// An engine has had an input, and all that it wanted was pulled.
  func took(_ input: Input, _ engine: Engine, at node: Int) {
    leave(\.inputChecks)
  }

  /// After an input one member, and if it has keys one of them, is read by chance.
  func read(_ reading: Reading, at node: Int) { leave(\.readingChecks) }

  /// A node is looked at as a whole, which runs that only measure leave out.
  ///
  /// All that it shows is in `members`.
  func inspect(_ members: [Member], _ engine: Engine, of node: Int) {}

  /// The nodes of a group, in peace, say that they hold the same.
  func agreed(_ group: [Int]) {}
}

/// All checks, in the order in which they see a moment.
package var allChecks: [Check.Type] {
  [
    LimitCheck.self, DeadlineCheck.self, MemoryCheck.self, InvariantCheck.self, ExchangeCheck.self,
    CodecCheck.self, OwnerCheck.self, NameCheck.self, EventOrderCheck.self, VersionCheck.self,
    ValueCheck.self, DeletionCheck.self, ReadCheck.self, OverwriteCheck.self, VerdictCheck.self,
    ExitCheck.self, AccusationCheck.self, CorroborationCheck.self, StandingCheck.self,
    ConvergenceCheck.self,
    SpreadCheck.self, GhostCheck.self, AccordCheck.self, LockCheck.self,
  ]
}

/// What an engine was given.
enum Input {
  /// The process has started.
  case start
  /// Its user called.
  case call
  /// Its user changed the own state.
  case update
  /// Its deadline had come; then it named the next.
  case deadline(next: Instant)
  /// Something happened on a stream.
  case stream
  case datagram(PacketKind?, size: Int, source: Endpoint)
}

/// What was read of a member that a node shows.
struct Reading {
  /// Its index in the history.
  let identity: Int
  /// How much of it the node holds; nil if it is unknown.
  let progress: Progress?
  /// The key of it that was read; nil for none.
  let key: Key?

  struct Key {
    let index: Int
    let name: String
    /// The version that the node told of last.
    let told: Version
    /// What the node shows; nil for nothing.
    let entry: Entry?
  }
}
