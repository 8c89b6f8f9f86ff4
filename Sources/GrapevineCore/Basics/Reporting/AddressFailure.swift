/// Why `join` failed for one of its addresses.
public struct AddressFailure: Sendable, Hashable {
  /// The address as given.
  public let address: String
  /// The endpoint that was tried; nil if the address was malformed or didn't resolve.
  public let endpoint: Endpoint?
  /// What went wrong.
  public let reason: Reason
  /// The ``GossipConfiguration/memberLimit`` that was reached, on the remote node or on this one;
  /// nil if the failure has another reason.
  public let memberLimit: Int?

  /// What went wrong with an address.
  public enum Reason: Sendable, Hashable {
    /// The text isn't a valid address; `rule` describes the expected format.
    case malformed(rule: String)
    /// The name didn't resolve; the text is the resolver's reason.
    case unresolved(String)
    /// The endpoint was tried, and joining it failed.
    case notJoined(JoinFailure)
    /// The timeout expired first.
    case deadlinePassed
  }

  package init(address: String, endpoint: Endpoint?, reason: Reason, memberLimit: Int? = nil) {
    self.address = address
    self.endpoint = endpoint
    self.reason = reason
    self.memberLimit = memberLimit
  }
}

extension AddressFailure: CustomStringConvertible {
  /// The address, the endpoint if it differs, and the reason.
  public var description: String { "\(addressText): \(reasonText)".printable }

  /// The reason as text, including the limit that was reached or the address's syntax error.
  package var reasonText: String {
    if let memberLimit {
      return "there is no room for another member: gossip.memberLimit is \(memberLimit)"
    }
    if case .malformed = reason, let problem = PeerAddress.problem(with: address) {
      return problem
    }
    return reason.description
  }

  /// The address, followed by the endpoint if it differs; quoted if the address is blank.
  package var addressText: String {
    let text = address.trimmed
    guard !text.isEmpty else { return "“\(address)”" }
    guard let endpoint, endpoint.description != text else { return text }
    return "\(text) (\(endpoint))"
  }
}

extension AddressFailure.Reason: CustomStringConvertible {
  /// The reason in words.
  public var description: String {
    switch self {
    case .malformed(let rule): "it is not \(rule)"
    case .unresolved(let message): "the name does not resolve: \(message)"
    case .notJoined(.interrupted):
      "the connection broke off: the node there stopped, or a key or certificate was refused"
    case .notJoined(let failure): failure.description
    case .deadlinePassed: "the deadline passed before it answered"
    }
  }
}

extension AddressFailure.Reason {
  /// Whether no node answered, in which case this node may be the first of its cluster.
  ///
  /// False for a rejection because of a member limit or mismatched encryption keys, since a node
  /// did answer. Also false for a malformed address: the mistake would go unnoticed if the node
  /// just started alone.
  package var isNoResponse: Bool {
    switch self {
    case .unresolved, .deadlinePassed: true
    case .notJoined(let failure): failure.isNoResponse
    case .malformed: false
    }
  }
}
