package import GrapevineSimulation

/// All checks, in the order in which they receive callbacks.
package var allChecks: [any Check.Type] {
  [
    LimitCheck.self, DeadlineCheck.self, MemoryCheck.self, InvariantCheck.self, ExchangeCheck.self,
    CodecCheck.self, OwnerCheck.self, NameCheck.self, EventOrderCheck.self, VersionCheck.self,
    ValueCheck.self, DeletionCheck.self, ReadCheck.self, OverwriteCheck.self,
    FalsePositiveCheck.self, ExitCheck.self, SuspicionCheck.self, CorroborationCheck.self,
    MemberStatusCheck.self, ConvergenceCheck.self, ReplicationCheck.self, LockCheck.self,
  ]
}

extension Simulation {
  /// Which checks a run enables.
  package enum CheckLevel: Sendable, Hashable {
    /// Only the cheap checks, such as limits and deadlines, for measurement runs.
    ///
    /// False positives are checked only if you turn on `checksFalsePositives`.
    case limits
    /// Every check in ``allChecks``.
    case everything

    package var checks: [any Check.Type] {
      allChecks.filter { self == .everything || !($0 is FullCheck.Type) }
    }
  }

  /// Creates a simulation with the checks of a level.
  package convenience init(
    seed: UInt64,
    conditions: NetworkConditions = NetworkConditions(),
    checking: CheckLevel = .everything,
    trace: Trace? = nil
  ) {
    self.init(
      seed: seed,
      conditions: conditions,
      checks: checking.checks,
      recorder: checking == .everything ? Ledger(seed: seed) : nil,
      trace: trace
    )
    checksFalsePositives = checking == .everything
  }
}
