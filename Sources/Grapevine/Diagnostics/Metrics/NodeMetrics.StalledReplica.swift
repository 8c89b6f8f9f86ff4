public import GrapevineCore

extension NodeMetrics {
  /// A live member whose newer changes the node has failed to get for at least 10 seconds.
  public struct StalledReplica: Sendable, Hashable, Codable {
    /// The member whose keys are out of date on this node.
    public let member: MemberID
    /// What has failed: `packets`, `streams`, `limit` or `unavailable`.
    public let reason: String
    /// The time without progress.
    public let duration: Duration

    init(_ stall: ReplicaStall) {
      (member, reason, duration) = (stall.member, stall.reason.rawValue, Duration(stall.duration))
    }
  }
}

extension ReplicaStall.Reason {
  var fix: String {
    switch self {
    case .packets: "open the port for UDP and TCP, and compare the MTU with `maximumPacketSize`"
    case .streams: "open the port for TCP, and check the MTU"
    case .limit: "give all nodes the same limits on state"
    case .unavailable: "check that this node can reach that member"
    }
  }
}
