internal import Glibc
package import GrapevineCore

/// One address of one network interface.
package struct InterfaceAddress: Sendable, Hashable {
  /// The interface's name, such as `eth0`.
  package let name: String
  /// The address, with port 0.
  package let endpoint: Endpoint
  /// Whether the interface is up and running.
  package let isUp: Bool
  /// Whether the kernel uses this as a source address for new connections.
  ///
  /// False for an IPv6 address that is deprecated or has not passed duplicate address detection.
  package let isPreferred: Bool

  package init(
    name: String,
    endpoint: Endpoint,
    isUp: Bool,
    isPreferred: Bool = true
  ) {
    self.name = name
    self.endpoint = endpoint
    self.isUp = isUp
    self.isPreferred = isPreferred
  }
}

/// Lists the machine's network interfaces and chooses the address to advertise.
package enum Interfaces {
  /// Returns all addresses in the system's order, IPv4 first.
  ///
  /// This also works if netlink sockets are forbidden, for example by systemd's
  /// `RestrictAddressFamilies=`.
  package static func addresses() throws(SystemError) -> [InterfaceAddress] {
    let table = IPv6AddressTable.current
    do {
      return try addressesByNetlink(table)
    } catch {
      return try addresses(table)
    }
  }

  /// Lists the addresses with getifaddrs(3).
  ///
  /// That call omits the IPv6 flags, so they come from `table`.
  private static func addressesByNetlink(
    _ table: IPv6AddressTable
  ) throws(SystemError) -> [InterfaceAddress] {
    var list: UnsafeMutablePointer<ifaddrs>?
    try System.call("getifaddrs") { getifaddrs(&list) }
    defer { freeifaddrs(list) }
    var addresses: [InterfaceAddress] = []
    var next = list
    while let interface = next?.pointee {
      if let address = interface.ifa_addr, let endpoint = Endpoint(address)?.with(port: 0) {
        let name = String(cString: interface.ifa_name)
        addresses.append(
          InterfaceAddress(
            name: name,
            endpoint: endpoint,
            isUp: System.isUp(interface.ifa_flags),
            isPreferred: table.isPreferred(endpoint, of: name)
          )
        )
      }
      next = interface.ifa_next
    }
    return addresses
  }

  /// Lists the addresses without using a netlink socket.
  package static func addresses(
    _ table: IPv6AddressTable
  ) throws(SystemError) -> [InterfaceAddress] {
    let socket = try socketOfAnyFamily()
    let ipv4 = try System.interfaceAddresses(socket).map { name, endpoint in
      InterfaceAddress(
        name: name,
        endpoint: endpoint.with(port: 0),
        isUp: System.isUp(name, socket)
      )
    }
    let ipv6 = table.entries.map { entry in
      InterfaceAddress(
        name: entry.name,
        endpoint: entry.endpoint,
        isUp: System.isUp(entry.name, socket),
        isPreferred: entry.isPreferred
      )
    }
    return ipv4 + ipv6
  }

  private static func socketOfAnyFamily() throws(SystemError) -> Descriptor {
    do {
      return try System.socket(isIPv6: false, type: System.datagramType)
    } catch {
      return try System.socket(isIPv6: true, type: System.datagramType)
    }
  }

  /// Returns the address that peers can most likely reach; nil if no address is usable.
  ///
  /// Addresses are ranked by these criteria, in order:
  /// - Kind: routable IPv4, then routable IPv6, then link-local IPv4.
  /// - Whether the kernel prefers the address.
  /// - Whether its interface has the default route.
  ///
  /// Among equally ranked routable IPv4 addresses, the first wins. For other kinds the last wins,
  /// because the kernel lists an interface's IPv6 addresses from newest to oldest.
  ///
  /// This method skips loopback addresses and interfaces that are down. It also skips link-local
  /// IPv6 addresses, because peers can't tell which link is meant.
  package static func preferredAddress(
    of addresses: [InterfaceAddress],
    defaultRoutes: DefaultRoutes = DefaultRoutes()
  ) -> Endpoint? {
    var best: (endpoint: Endpoint, rank: Int)?
    for address in addresses where address.isUsable {
      let endpoint = address.endpoint
      let hasDefaultRoute = defaultRoutes.usesInterface(of: address)
      let rank =
        4 * endpoint.reachability + (address.isPreferred ? 2 : 0) + (hasDefaultRoute ? 1 : 0)
      if rank > best?.rank ?? -1 || rank == best?.rank && endpoint.reachability < 3 {
        best = (endpoint, rank)
      }
    }
    return best?.endpoint
  }

  /// Returns the best address among the named interfaces.
  ///
  /// Routable IPv4 ranks first, then routable IPv6, then link-local IPv4. Within a kind, the
  /// interface that comes first in `names` wins, regardless of routes.
  ///
  /// - Throws: ``NoUsableAddress``, with the reason for each interface.
  package static func preferredAddress(
    of addresses: [InterfaceAddress],
    named names: [String]
  ) throws(NoUsableAddress) -> Endpoint {
    var best: Endpoint?
    for name in names {
      let candidate = preferredAddress(of: addresses.filter { $0.name == name })
      if let candidate, candidate.reachability > best?.reachability ?? -1 { best = candidate }
    }
    if let best { return best }
    throw NoUsableAddress(
      failures: names.map { name in
        let assigned = addresses.filter { $0.name == name }
        let reason =
          assigned.isEmpty
          ? "there is no such interface, or it has no address"
          : assigned.contains(where: \.isUp)
            ? "it has none but \(assigned.map(\.endpoint.address).joined(separator: " and "))"
            : "it is down"
        return (name, reason)
      }
    )
  }
}

extension InterfaceAddress {
  /// Whether other hosts could reach the machine at this address.
  fileprivate var isUsable: Bool {
    isUp && !endpoint.isLoopback && !endpoint.isUnspecified
      && !(endpoint.isIPv6 && endpoint.isLinkLocal)
  }
}

extension Endpoint {
  /// The address's rank from 0 to 3: routable beats link-local, and then IPv4 beats IPv6.
  fileprivate var reachability: Int { (isLinkLocal ? 0 : 2) + (isIPv6 ? 0 : 1) }
}

/// The error that none of the named interfaces has an address that peers can reach.
package struct NoUsableAddress: Error, CustomStringConvertible {
  package let failures: [(name: String, reason: String)]

  /// The reason for each interface, on one line.
  package var description: String {
    failures.map { "\($0.name): \($0.reason)" }.joined(separator: "; ")
  }
}
