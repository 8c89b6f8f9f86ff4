public import GrapevineCore
public import GrapevineSharding

// Deprecated aliases that keep the former public names working.

extension Node {
  /// Waits until every live member holds this node's state up to `version`.
  ///
  /// - Throws: As ``waitForReplication(of:timeout:)``.
  @available(*, deprecated, renamed: "waitForReplication(of:timeout:)")
  @discardableResult
  public func spread(
    upTo version: Version? = nil,
    timeout: Duration = .seconds(10)
  ) async throws(NodeError) -> Version {
    try await waitForReplication(of: version, timeout: timeout)
  }

  /// Stops the node's work gracefully, and leaves the cluster.
  ///
  /// - Throws: As ``leave(drain:)``.
  @available(*, deprecated, renamed: "leave(drain:)")
  @_disfavoredOverload
  @discardableResult
  public func leave(handOver: Duration = .zero) async throws(NodeError) -> LeaveReport {
    try await leave(drain: handOver)
  }

  /// The version of a member's state that this node holds; nil if it doesn't know the member.
  @available(*, deprecated, renamed: "stateVersion(ofMember:)")
  public func version(of name: String) -> Version? { stateVersion(ofMember: name) }

  /// All live members as placement sees them, this node included, sorted by name.
  @available(*, deprecated, renamed: "shardMembers")
  public var peers: [Peer] { shardMembers }

  /// The node's role in placement.
  @available(*, deprecated, renamed: "shardState")
  public var state: PeerState { shardState }

  /// Changes the node's role in placement, and waits until all live members know.
  ///
  /// - Throws: As ``changeShardState(to:weight:timeout:)``.
  @available(*, deprecated, renamed: "changeShardState(to:weight:timeout:)")
  public func changeState(
    to state: PeerState,
    weight: Int = 100,
    timeout: Duration = .seconds(10)
  ) async throws(NodeError) {
    try await changeShardState(to: state, weight: weight, timeout: timeout)
  }
}

extension Member {
  /// The member's role in placement.
  @available(*, deprecated, renamed: "shardState")
  public var state: PeerState { shardState }
}

extension NodeError.Code {
  /// The timeout expired before all live members had replicated a version.
  @available(*, deprecated, renamed: "replicationIncomplete")
  public static let spreadIncomplete = NodeError.Code.replicationIncomplete
}
