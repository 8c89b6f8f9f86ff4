internal import Grapevine
internal import GrapevineCommandLine

/// Normalizes a node address that a user typed or pasted.
enum AddressArgument {
  static let defaultPort: UInt16 = 7_000

  /// Strips the scheme and path from a URL, leaving the host and port.
  ///
  /// - Throws: ``ValueProblem`` unless the result is an address, or `:PORT` for this machine.
  static func normalized(_ text: String) throws -> String {
    var address = text.trimmed
    if address.lowercased().hasPrefix("https://") {
      throw ValueProblem.reason("a node has no TLS, so it must begin with http://")
    }
    if address.lowercased().hasPrefix("http://") {
      address = String(address.dropFirst("http://".count).prefix { !"/?#".contains($0) })
    } else if address.hasSuffix("/") {
      address.removeLast()
    }
    if let problem = PeerAddress.problem(with: candidates(address)[0]) {
      throw ValueProblem.reason(problem)
    }
    return address
  }

  /// Expands `:PORT` to the IPv4 and IPv6 loopback addresses; returns other addresses unchanged.
  static func candidates(_ address: String) -> [String] {
    let isPortOnly = address.hasPrefix(":") && !address.hasPrefix("::")
    return isPortOnly ? ["127.0.0.1\(address)", "[::1]\(address)"] : [address]
  }

  /// Returns the port of a `--bind` address; nil if it has none, or the system chooses it.
  static func port(of address: String) -> UInt16? {
    address.trimmed.split(separator: ":").last.flatMap { UInt16($0) }.flatMap { $0 == 0 ? nil : $0 }
  }

  /// Adds `port` to a normalized address that has none, and expands `:PORT` to IPv4's loopback.
  static func withPort(_ address: String, _ port: UInt16 = defaultPort) -> String {
    switch PeerAddress(candidates(address)[0], defaultPort: port) {
    case .endpoint(let endpoint)?: "\(endpoint)"
    case .host(let name, let port)?: "\(name):\(port)"
    case nil: address
    }
  }
}
