/// Why a test with a ``TestCluster`` or a ``MemoryNetwork`` failed.
public struct TestClusterError: Error, CustomStringConvertible {
  /// A description of the failure; after a timeout, it includes each node's view of the cluster.
  public let description: String
  /// The error that a program threw; nil for other failures.
  public let cause: (any Error)?

  init(_ description: String, cause: (any Error)? = nil) {
    self.description = description
    self.cause = cause
  }
}
