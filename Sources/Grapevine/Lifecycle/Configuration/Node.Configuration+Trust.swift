import Glibc
import GrapevineCore
import GrapevineTransport

/// Restricts a node without keys to its own host, unless the network is trusted.
extension Node.Configuration {
  /// How long the start of such a node waits for the names of its seeds.
  private static var lookUpTimeout: Duration { .seconds(1) }

  /// Returns the only host that the node admits; nil if it admits all.
  ///
  /// - Throws: ``NodeError`` if a setting names another host.
  func restrictedHost(resolver: Resolver) throws(NodeError) -> OwnHost? {
    guard sealer == nil, dialer == nil, memoryNetwork == nil, !trustsNetwork,
      try !Self.isNetworkTrusted()
    else { return nil }
    let host = OwnHost()
    func refuse(_ name: String, _ value: String) -> NodeError {
      let problem = "it leads to another host, and this node \(JoinFailure.ownHostRule)"
      let rule = "an address of this host"
      return NodeError(InvalidConfiguration(name: name, value: value, rule: rule, problem: problem))
    }
    if let advertise, let endpoint = try? advertiseEndpoint(boundPort: 1), !host.contains(endpoint)
    {
      throw refuse("advertise", advertise)
    }
    let answers: Locked<[String: [Endpoint]]> = Locked([:])
    for text in seedAddresses {
      let name =
        switch PeerAddress(text, defaultPort: 1) {
        case .host(let name, _)?: name
        case .endpoint(let endpoint)?: endpoint.address
        case nil: text
        }
      resolver.resolve(name, port: 1) { answer in
        answers.withLockNotifying { $0[text] = (try? answer.get()) ?? [] }
      }
    }
    let count = Set(seedAddresses).count
    _ = answers.wait(atMost: Self.lookUpTimeout) { $0.count == count ? true : nil }
    let found = answers.withLock { $0 }
    if let text = seedAddresses.first(where: { found[$0]?.allSatisfy(host.contains) == false }) {
      throw refuse("seedAddresses", text)
    }
    return host
  }

  private static func isNetworkTrusted() throws(NodeError) -> Bool {
    let name = "GRAPEVINE_TRUST_NETWORK"
    let text = getenv(name).map { String(cString: $0).trimmed } ?? ""
    guard let isTrusted = text.isEmpty ? false : Bool(word: text) else {
      throw NodeError(InvalidConfiguration(name: name, value: text, rule: "true or false, 1 or 0"))
    }
    return isTrusted
  }
}

extension Bool {
  /// Reads the value of a variable that turns something on or off.
  package init?(word: String) {
    switch word.lowercased() {
    case "1", "true", "yes", "on": self = true
    case "0", "false", "no", "off": self = false
    default: return nil
    }
  }
}
