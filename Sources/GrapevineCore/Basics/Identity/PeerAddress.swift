/// The parsed address of another node: an IP endpoint, or a host name with a port.
package enum PeerAddress: Hashable, Sendable {
  case endpoint(Endpoint)
  case host(String, port: UInt16)

  /// A description of the valid formats, for error messages.
  package static var rule: String {
    "an IPv4 address, an IPv6 address or a host name, with or without a port"
  }

  /// Parses `10.1.2.3`, `10.1.2.3:7000`, `::1`, `[::1]`, `[::1]:7000`, `host` or `host:7000`,
  /// ignoring surrounding white space; nil if `text` is none of these.
  package init?(_ text: String, defaultPort: UInt16) {
    guard let address = try? Self.parse(text, defaultPort: defaultPort) else { return nil }
    self = address
  }

  /// Returns why `text` is not a valid address to join, or nil if it is valid.
  ///
  /// The message is meant to follow the text and a colon, as in
  /// `the port is 65536: it must be at most 65535`.
  package static func problem(with text: String) -> String? {
    do throws(AddressProblem) {
      // Any nonzero default port works; it doesn't affect whether the text is valid.
      _ = try Self.parse(text, defaultPort: 1)
      return nil
    } catch {
      return error.description
    }
  }

  /// Parses an address like ``init(_:defaultPort:)``, but throws an error that explains a failure.
  package static func parse(
    _ text: String,
    defaultPort: UInt16
  ) throws(AddressProblem) -> PeerAddress {
    let parts = try AddressText(text)
    let port = parts.port ?? defaultPort
    guard port != 0 else { throw AddressProblem("the port is 0: it must be from 1 to 65535") }
    switch parts.host {
    case .name(let name)?: return .host(name, port: port)
    case .address(let endpoint)?:
      guard !endpoint.isUnspecified else {
        throw AddressProblem(
          "\(endpoint.address) is not the address of a node: it must be a node's own, "
            + "such as \(endpoint.isIPv6 ? "::1" : "127.0.0.1") on the same machine"
        )
      }
      return .endpoint(endpoint.with(port: port))
    case nil:
      throw AddressProblem("there is only a port: it must have an address or host name before it")
    }
  }
}
