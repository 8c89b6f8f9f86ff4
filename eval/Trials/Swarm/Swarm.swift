package import GrapevineSimulation
import GrapevineCore
import GrapevineHashing

/// A randomized simulation run, in which one seed determines the cluster, workload and faults.
///
/// The safety phase comes first. Nodes write, join, crash, restart, pause, leave and get
/// partitioned, on a network that loses, duplicates and delays packets.
///
/// The liveness phase follows. All faults end for a core set of nodes. Within a bounded time, these
/// nodes must converge, list each other as live and forget dead members. Finally, some core nodes
/// may crash together, and the others must detect the crashes.
package struct Swarm: Sendable {
  package let seed: UInt64
  package let options: Options
  /// The trace that logs each event, or nil if tracing is off.
  package var trace: Trace?

  /// The results of a successful run.
  package struct Report: Sendable, Hashable {
    /// A hash of everything delivered; the same seed always gives the same hash.
    package let fingerprint: UInt64
    /// Virtual time from the start to the end.
    package let duration: Duration
    /// The time from the end of the faults until the core converged.
    package let convergenceTime: Duration
    /// The number of processes started, including restarts.
    package let processCount: Int
    package let stepCount: Int
    /// The number of datagrams sent.
    package let packetCount: Int
    package let streamCount: Int
    package let writeCount: Int
    /// How often each path in ``CoverageCounter/all`` was taken, in the same order.
    package let counts: [Int]
  }

  /// The reason why a run failed.
  package struct Failure: Error, Sendable, CustomStringConvertible {
    package let kind: Kind
    package let violation: Violation
    /// Descriptions of the remaining differences, if the nodes did not converge.
    package let pending: [String]

    package init(kind: Kind, violation: Violation, pending: [String]) {
      self.kind = kind
      self.violation = violation
      self.pending = pending
    }

    package enum Kind: Sendable, Hashable {
      /// A safety guarantee was violated.
      case brokenInvariant
      /// The nodes did not converge in time after the faults ended.
      case noConvergence
    }

    package var description: String {
      ([violation.description] + pending.map { "  " + $0 }).joined(separator: "\n")
    }
  }

  package init(seed: UInt64) {
    self.init(seed: seed, options: Swarm.randomOptions(seed))
  }

  package init(seed: UInt64, options: Options) {
    self.seed = seed
    self.options = options
  }

  /// Derives a seed from a commit hash, or returns nil unless it is 40 lowercase hex digits.
  package static func seed(ofCommit name: String) -> UInt64? {
    let isDigit = { (byte: UInt8) in
      (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        || (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(byte)
    }
    guard name.utf8.count == 40, name.utf8.allSatisfy(isDigit) else { return nil }
    return XXH64.hash(name.utf8)
  }

  /// Runs the simulation to completion.
  ///
  /// - Parameter inspect: Called on failure, with the simulation in its failing state.
  /// - Returns: The results of the run.
  /// - Throws: The first ``Failure``.
  package func run(
    orInspect inspect: (Simulation) -> Void = { _ in }
  ) throws(Failure) -> Report {
    var run = SwarmRun(seed: seed, options: options, trace: trace)
    do throws(Failure) {
      return try run.run()
    } catch {
      inspect(run.simulation)
      throw error
    }
  }
}
