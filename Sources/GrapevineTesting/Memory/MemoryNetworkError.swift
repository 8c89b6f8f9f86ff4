/// Why an operation on a ``MemoryNetwork`` failed.
public struct MemoryNetworkError: Error, Sendable, CustomStringConvertible {
  /// The kind of failure.
  public enum Code: Sendable, Hashable {
    /// The string is not a valid address for this operation.
    case invalidAddress
    /// A size is out of its range.
    case invalidValue
    /// A listener or a node already uses the address.
    case addressInUse
    /// Nothing listens at the address, or too many connections wait to be accepted.
    case refused
    /// The listener closed before it accepted the connection.
    case serverClosed
    /// The listener is closed and accepts nothing.
    case listenerClosed
    /// The listener was already closed.
    case alreadyClosed
    /// The connection is closed, at this end or by the peer.
    case closed
    /// The peer aborted the connection, and unread data is lost.
    case reset
    /// The timeout or deadline passed.
    case deadlineExceeded
    /// The waiting task was cancelled.
    case cancelled
  }

  /// The kind of failure.
  public let code: Code
  /// What is wrong and what to do about it.
  public let reason: String
  /// How many bytes a failed write had written; 0 for other operations.
  public let writtenCount: Int

  init(_ code: Code, _ reason: String, writtenCount: Int = 0) {
    self.code = code
    self.reason = reason
    self.writtenCount = writtenCount
  }

  /// What is wrong and what to do about it.
  public var description: String { reason }
}

extension MemoryNetworkError {
  static let closedHere = MemoryNetworkError(.closed, "connection closed: this end was closed")
  static let cancelled = MemoryNetworkError(.cancelled, "the task that waited was cancelled")
  static let deadlineExceeded = MemoryNetworkError(.deadlineExceeded, "the deadline has passed")
}
