/// Why a test with a ``TestCluster`` failed.
public struct TestClusterError: Error, CustomStringConvertible {
  /// What went wrong, and what the nodes knew.
  public let description: String
  /// The error that a program threw; nil for other failures.
  public let cause: (any Error)?

  init(_ description: String, cause: (any Error)? = nil) {
    self.description = description
    self.cause = cause
  }
}
