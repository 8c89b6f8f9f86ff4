import GrapevineCore
import GrapevineTransport

/// Chooses and updates the address that a node advertises when the user has not configured one.
///
/// While the node is alone, it prefers the local address of a working connection. Once peers are
/// known, it uses the source address of the system's routes to them. If it has neither a connection
/// nor a route, it uses the machine's preferred interface address.
package struct AddressSelector: Sendable {
  /// The interfaces whose addresses may be advertised; empty for all.
  let interfaces: [String]
  /// Whether the node's sockets support IPv6.
  let supportsIPv6: Bool
  /// The local address of the last connection that succeeded while the node was alone.
  var confirmedAddress: Endpoint?
  /// The time of the next check.
  private(set) var nextCheck = Instant.zero

  /// The interval between checks; a machine's addresses can change while a node runs.
  static let checkInterval = Duration.seconds(1)
  /// The maximum number of peers whose routes are checked; more would rarely change the result.
  package static let peerLimit = 8

  init(interfaces: [String], supportsIPv6: Bool) {
    self.interfaces = interfaces
    self.supportsIPv6 = supportsIPv6
  }

  /// Returns whether a check is due, and if so schedules the next one.
  mutating func isDue(at now: Instant) -> Bool {
    guard now >= nextCheck else { return false }
    nextCheck = now + Self.checkInterval
    return true
  }
}

extension AddressSelector {
  /// Returns the address to advertise at startup: the machine's preferred address, or else
  /// loopback.
  ///
  /// - Throws: ``NoUsableAddress`` if `interfaces` isn't empty and none of them has an address.
  func initialAddress() throws -> Endpoint {
    let addresses = try machineAddresses()
    guard interfaces.isEmpty else {
      return try Interfaces.preferredAddress(of: addresses, named: interfaces)
    }
    return Interfaces.preferredAddress(of: addresses, defaultRoutes: Route.defaultRoutes)
      ?? Endpoint(ipv4: 127 << 24 | 1, port: 0)
  }

  /// Returns a better address to advertise to `peers`, or nil if `current` should stay.
  func betterAddress(than current: Endpoint, towards peers: [Endpoint]) -> Endpoint? {
    let current = current.with(port: 0)
    if interfaces.isEmpty, !peers.isEmpty {
      let sources = peers.compactMap { source(towards: $0) }
      if !sources.isEmpty { return Self.dominantAddress(of: sources, over: current) }
      // Routes can vanish briefly, so keep the current address unless it is loopback.
      guard current.isLoopback else { return nil }
    }
    guard let addresses = try? machineAddresses() else { return nil }
    if interfaces.isEmpty {
      let isUp = addresses.contains { $0.endpoint == current && $0.isUp }
      guard !isUp || current != confirmedAddress else { return nil }
      let preferred = Interfaces.preferredAddress(of: addresses, defaultRoutes: Route.defaultRoutes)
      return preferred == current ? nil : preferred
    }
    let named = addresses.filter { interfaces.contains($0.name) && $0.isUp }
    guard !named.contains(where: { $0.endpoint == current }) else { return nil }
    return try? Interfaces.preferredAddress(of: addresses, named: interfaces)
  }

  /// Returns the source address of the route to `peer`; nil if there is no usable one.
  ///
  /// A peer may advertise an address that this machine has too, such as a container bridge's. The
  /// route to that address leads back to this machine, and its source is the same address. Such a
  /// route is ignored.
  private func source(towards peer: Endpoint) -> Endpoint? {
    guard let source = Route.source(towards: peer), source != peer.with(port: 0),
      isAdvertisable(source)
    else { return nil }
    return source
  }

  /// Returns whether the local address of a working connection may be advertised.
  func canAdopt(_ local: Endpoint) -> Bool { interfaces.isEmpty && isAdvertisable(local) }

  /// Returns the most common source address if it occurs more than twice as often as `current`.
  ///
  /// The margin keeps the address stable when the peers are split evenly between two networks.
  package static func dominantAddress(of sources: [Endpoint], over current: Endpoint) -> Endpoint? {
    var counts: [(address: Endpoint, count: Int)] = []
    for address in sources.sorted() {
      if counts.last?.address == address {
        counts[counts.count - 1].count += 1
      } else {
        counts.append((address, 1))
      }
    }
    let currentCount = counts.first { $0.address == current }?.count ?? 0
    guard let best = counts.max(by: { $0.count < $1.count }), best.count > 2 * currentCount,
      best.address != current
    else { return nil }
    return best.address
  }

  /// Returns whether nodes on other machines can use the address.
  private func isAdvertisable(_ address: Endpoint) -> Bool {
    !address.isLoopback && !address.isUnspecified && !address.isIPv6LinkLocal
      && (supportsIPv6 || !address.isIPv6)
  }

  private func machineAddresses() throws(SystemError) -> [InterfaceAddress] {
    try Interfaces.addresses().filter { supportsIPv6 || !$0.endpoint.isIPv6 }
  }
}
