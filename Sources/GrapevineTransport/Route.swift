internal import Glibc
package import GrapevineCore

/// Queries the kernel's routing table for source addresses and default routes.
package enum Route {
  /// Returns the local source address for packets to `target`, with port 0; nil if there is no
  /// route.
  ///
  /// This method connects a UDP socket and reads the socket's local address; no packet is sent. For
  /// IPv6 it prefers a stable address over the temporary address that the kernel would choose.
  package static func source(towards target: Endpoint) -> Endpoint? {
    guard let socket = try? System.socket(isIPv6: target.isIPv6, type: System.datagramType) else {
      return nil
    }
    if target.isIPv6 {
      try? System.setOption(socket, CInt(IPPROTO_IPV6), addressPreferences, to: prefersPublic)
    }
    let address = SocketAddress(target, isIPv6: target.isIPv6)
    guard (try? System.connect(socket, address)) == true else { return nil }
    return try? System.boundEndpoint(of: socket).with(port: 0)
  }

  /// `IPV6_ADDR_PREFERENCES` and `IPV6_PREFER_SRC_PUBLIC`, which the Glibc module lacks.
  private static let addressPreferences: CInt = 72
  private static let prefersPublic: CInt = 2

  /// The interfaces that currently have the default routes.
  ///
  /// They are read from `/proc/self/net`, because systemd's `ProcSubset=pid` hides `/proc/net`.
  package static var defaultRoutes: DefaultRoutes {
    func table(_ name: String) -> String {
      (try? System.contents(of: "/proc/self/net/\(name)")) ?? ""
    }
    return DefaultRoutes(routes: table("route"), ipv6Routes: table("ipv6_route"))
  }
}

/// The interfaces that have the IPv4 and IPv6 default routes.
///
/// Most peers are reached through these interfaces, and not through a container bridge.
package struct DefaultRoutes: Sendable, Hashable {
  /// The interface of the IPv4 default route; nil if there is none.
  package var ipv4: String?
  /// The interface of the IPv6 default route; nil if there is none.
  package var ipv6: String?

  /// Creates a value without default routes.
  package init() {}

  /// Parses the contents of `/proc/self/net/route` and `/proc/self/net/ipv6_route`.
  ///
  /// If there are several default routes, the one with the lowest metric wins.
  package init(routes: String, ipv6Routes: String) {
    ipv4 = Self.preferred(
      routes.split(separator: "\n").dropFirst().compactMap { line -> DefaultRoute? in
        // Fields: interface, destination, gateway, flags, two counters, metric, mask.
        let fields = line.split { $0 == "\t" || $0 == " " }
        guard fields.count >= 8, fields[1] == "00000000", fields[7] == "00000000",
          let metric = UInt32(fields[6])
        else { return nil }
        return (metric, fields[0])
      }
    )
    ipv6 = Self.preferred(
      ipv6Routes.split(separator: "\n").compactMap { line -> DefaultRoute? in
        // Fields: destination, prefix length, source, prefix length, next hop, metric, two
        // counters, flags, interface.
        let fields = line.split(separator: " ")
        guard fields.count == 10, fields[1] == "00", fields[3] == "00",
          let metric = UInt32(fields[5], radix: 16), let flags = UInt32(fields[8], radix: 16),
          flags & Self.rejectFlag == 0
        else { return nil }
        return (metric, fields[9])
      }
    )
  }

  /// `RTF_REJECT`, which marks the kernel's catch-all IPv6 route for unreachable destinations.
  private static let rejectFlag: UInt32 = 0x200

  private typealias DefaultRoute = (metric: UInt32, interface: Substring)

  private static func preferred(_ routes: [DefaultRoute]) -> String? {
    routes.min { $0.metric < $1.metric }.map { String($0.interface) }
  }

  /// Returns whether the address's interface has the default route for its address family.
  func usesInterface(of address: InterfaceAddress) -> Bool {
    address.name == (address.endpoint.isIPv6 ? ipv6 : ipv4)
  }
}
