/// A live member whose newer changes this node knows of, but can't get.
package struct ReplicaStall: Sendable, Hashable {
  /// What has failed.
  package enum Reason: String, Sendable {
    /// The answers to pulls are lost, and no stream has helped.
    case packets
    /// Streams fail, and no peer has sent the change in packets instead.
    case streams
    /// A limit of this node refuses the change.
    case limit
    /// The peers answer, but with nothing that fits the replica.
    case unavailable

    /// What the operator should do.
    package var fix: String {
      switch self {
      case .packets: "open the port for UDP and TCP, and compare the MTU with `maximumPacketSize`"
      case .streams: "open the port for TCP, and check the MTU"
      case .limit: "give all nodes the same limits on state"
      case .unavailable: "check that this node can reach that member"
      }
    }
  }

  package let member: MemberID
  package let reason: Reason
  package let duration: TimeAmount

  /// The time without progress from which a replica counts as behind.
  package static var threshold: TimeAmount { .seconds(10) }
}
