public import GrapevineCore

extension Node {
  /// A node's own view of whether it participates in its cluster.
  public enum Status: Sendable, Hashable {
    /// The node participates, though it may be alone or about to leave.
    case active
    /// The node has left, or is notifying the other members of its leave.
    case left
    /// Another live process has taken the node's name, so this node has stopped permanently.
    ///
    /// Start a new node under another name.
    case nameTaken(by: MemberID)
    /// The node was closed.
    case closed
  }

  /// Whether the node participates in its cluster.
  ///
  /// A node that is no longer active never becomes active again.
  public var status: Status { hub.status }
}

extension Node.Status: CustomStringConvertible {
  /// The status in words, such as `active` or `name taken by web-1#1700000000000`.
  public var description: String {
    switch self {
    case .active: "active"
    case .left: "left"
    case .nameTaken(let winner): "name taken by \(winner)"
    case .closed: "closed"
    }
  }
}
