public import GrapevineCore

/// Why `join` failed for one of its addresses.
public struct AddressFailure: Sendable, Hashable {
  /// The address as given.
  public let address: String
  /// The endpoint that was tried; nil if the address didn't lead to one.
  public let endpoint: Endpoint?
  /// What went wrong.
  public let reason: Reason
  /// The ``/GrapevineCore/GossipConfiguration/memberLimit`` that was reached, on the node there or
  /// on this one; nil if the failure has another reason.
  public let memberLimit: Int?

  /// What went wrong with an address.
  public enum Reason: Sendable, Hashable {
    /// The text isn't an address; the rule says what one looks like.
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
  /// The address, the endpoint where it differs, and the reason.
  public var description: String { "\(place): \(words)".printable }

  /// The reason in words; where a limit is reached, which one, and of a text that is no address
  /// what is wrong with it.
  var words: String {
    if let memberLimit {
      return "there is no room for another member: gossip.memberLimit is \(memberLimit)"
    }
    if case .malformed = reason, let problem = PeerAddress.problem(with: address) {
      return problem
    }
    return reason.description
  }

  /// The address, and the endpoint where it differs; between quotes if there is nothing to be seen.
  var place: String {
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
    case .unresolved(let words): "the name does not resolve: \(words)"
    case .notJoined(.interrupted):
      "the connection broke off: the node there stopped, or a key or certificate was refused"
    case .notJoined(let failure): failure.description
    case .deadlinePassed: "the deadline passed before it answered"
    }
  }
}

extension AddressFailure.Reason {
  /// Says whether nobody answered, so that this node may be the first one of its cluster.
  ///
  /// A node that has no room for this one, or other keys, has answered. And a text that is no
  /// address is a mistake, which nobody would notice if the node started alone.
  package var isSilence: Bool {
    switch self {
    case .unresolved, .deadlinePassed, .notJoined(.refused), .notJoined(.unreachable),
      .notJoined(.timedOut), .notJoined(.closed):
      true
    case .malformed, .notJoined: false
    }
  }
}
