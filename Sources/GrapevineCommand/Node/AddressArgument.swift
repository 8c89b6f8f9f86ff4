internal import Grapevine
internal import GrapevineCommandLine

/// Normalizes a node address that a user typed or pasted.
enum AddressArgument {
  static let defaultPort: UInt16 = 7_000

  /// Strips the scheme and path from a URL, leaving the host and port.
  ///
  /// - Throws: ``ValueProblem`` unless the result is an address, or `:PORT` for this machine.
  static func bare(_ text: String) throws -> String {
    var place = text.trimmed
    if place.lowercased().hasPrefix("https://") {
      throw ValueProblem.reason("a node has no TLS, so it must begin with http://")
    }
    if place.lowercased().hasPrefix("http://") {
      place = String(place.dropFirst("http://".count).prefix { !"/?#".contains($0) })
    } else if place.hasSuffix("/") {
      place.removeLast()
    }
    if let problem = PeerAddress.problem(with: candidates(place)[0]) {
      throw ValueProblem.reason(problem)
    }
    return place
  }

  /// Expands `:PORT` to the IPv4 and IPv6 loopback addresses; returns other addresses unchanged.
  static func candidates(_ place: String) -> [String] {
    let isPort = place.hasPrefix(":") && !place.hasPrefix("::")
    return isPort ? ["127.0.0.1\(place)", "[::1]\(place)"] : [place]
  }

  /// Returns a normalized address with an explicit port, 7000 by default.
  static func withPort(_ place: String) -> String {
    switch PeerAddress(candidates(place)[0], defaultPort: defaultPort) {
    case .endpoint(let endpoint)?: "\(endpoint)"
    case .host(let name, let port)?: "\(name):\(port)"
    case nil: place
    }
  }
}
