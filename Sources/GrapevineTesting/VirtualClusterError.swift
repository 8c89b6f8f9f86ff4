import GrapevineSimulation

/// Why an operation on a ``VirtualCluster`` failed.
public struct VirtualClusterError: Error, Sendable, CustomStringConvertible {
  /// The kind of failure.
  public enum Code: Sendable, Hashable {
    /// There is no node with this name.
    case unknownNode
    /// There already is a node with this name.
    case nameInUse
    /// A name, key, setting or probability is out of range.
    case invalidValue
    /// The node has crashed or is paused.
    case notRunning
    /// The node's process still exists.
    case stillRunning
    /// The node is not paused.
    case notPaused
    /// The condition did not hold in time.
    case timeIsUp
    /// The engine violated an invariant: a bug in this library. Please report it with the seed.
    case brokenPromise
  }

  /// The kind of failure.
  public let code: Code
  /// A human-readable explanation.
  public let reason: String

  init(_ code: Code, _ reason: String) {
    self.code = code
    self.reason = reason
  }

  init(_ violation: Violation) {
    self.init(.brokenPromise, "\(violation)")
  }

  /// A human-readable explanation.
  public var description: String { reason }
}
