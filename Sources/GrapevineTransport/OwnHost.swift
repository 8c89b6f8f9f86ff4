package import GrapevineCore

/// Tells this host's addresses from those of other hosts.
package final class OwnHost: Sendable {
  private let known: Locked<(addresses: Set<Endpoint>, nextReadAt: Instant)> = Locked(([], .zero))

  /// How long a list of the interfaces is used, so that a flood doesn't cost a call per packet.
  private static var listLifetime: Duration { .milliseconds(250) }

  package init() {}

  @Sendable
  package func contains(_ endpoint: Endpoint) -> Bool {
    guard !endpoint.isLoopback, !endpoint.isUnspecified else { return true }
    return known.withLock { known in
      let now = MonotonicClock.now()
      if now >= known.nextReadAt {
        // Keep the last list while descriptors are short.
        if let list = try? Interfaces.addresses() { known.addresses = Set(list.map(\.endpoint)) }
        known.nextReadAt = now + Self.listLifetime
      }
      return known.addresses.contains(endpoint.with(port: 0))
    }
  }
}
