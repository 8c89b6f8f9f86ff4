/// Identifies a join request, and matches it with its outcome.
package struct JoinTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: JoinTicket, second: JoinTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// Why an address could not be joined.
public enum JoinFailure: Error, Sendable, Hashable {
  /// No process listens at the address.
  case refused
  /// There is no route to the address.
  case unreachable
  /// No complete answer came within ``GossipConfiguration/streamTimeout``.
  case timedOut
  /// The connection ended before the exchange was complete.
  case interrupted
  /// The process at the address doesn't speak the Grapevine protocol.
  case notGrapevine
  /// The other node belongs to a cluster with another label.
  case wrongLabel
  /// The other node belongs to an unrelated cluster, and has only taken over a seed's address.
  case otherCluster
  /// The address or its cluster is on another host, and this node admits only its own.
  case untrustedNetwork
  /// The other node admits only its own host.
  case untrustedHost
  /// The two nodes have no protocol version in common.
  case versionMismatch(lowest: Int, highest: Int)
  /// One of the two nodes has no capacity for the join.
  ///
  /// The other node stayed busy, this node has too many joins in progress, or either node has
  /// reached its member limit.
  case busy
  /// A live member already has this node's name.
  case nameTaken(by: MemberID, at: Endpoint)
  /// This node left or was closed in the meantime.
  case closed
}

extension JoinFailure {
  /// Whether no process has answered.
  package var isNoResponse: Bool { [.refused, .unreachable, .timedOut, .closed].contains(self) }

  /// The two ways to admit other hosts.
  package static var ownHostCure: String {
    "give all nodes an encryption key (sealer, --key-file), or declare the network trusted "
      + "(trustsNetwork, --trust-network, GRAPEVINE_TRUST_NETWORK=1)"
  }

  package static var ownHostRule: String { "admits only its own host: \(ownHostCure)" }
}

extension JoinFailure: CustomStringConvertible {
  /// The reason in words.
  public var description: String {
    switch self {
    case .refused: "nothing listens there"
    case .unreachable: "there is no route to it"
    case .timedOut: "it did not answer in time"
    case .interrupted: "the connection broke off"
    case .notGrapevine: "what answers there does not speak this protocol"
    case .wrongLabel: "it belongs to a cluster with another label"
    case .otherCluster: "a node of another cluster has the address now"
    case .untrustedNetwork: "it leads to another host, and this node \(Self.ownHostRule)"
    case .untrustedHost: "the node there \(Self.ownHostRule)"
    case .versionMismatch(let lowest, let highest):
      "it speaks protocol versions \(lowest) to \(highest)"
    case .busy: "it is too busy, or this node joins too many at a time"
    case .nameTaken(let rival, let address):
      "the live member \(rival) at \(address) has this node's name"
    case .closed: "this node left or was closed"
    }
  }
}

/// The outcome of joining one address.
package enum JoinOutcome: Sendable, Hashable {
  case joined(MemberID)
  /// The address is this node's own.
  case isSelf
  case failed(JoinFailure)
  /// One of the two nodes has reached its `memberLimit`, and doesn't have the other as a member.
  case full(memberLimit: Int)
}
