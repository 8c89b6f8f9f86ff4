package import GrapevineCore

/// Tells this host's addresses from those of other hosts.
package final class OwnHost: Sendable {
  private let known: Locked<(addresses: Set<Endpoint>, readAt: Instant)> = Locked(([], .zero))

  /// How long a list of the interfaces admits an address, and how long it refuses one.
  ///
  /// A flood then doesn't cost a call per packet.
  private static var lifetime: (admits: Duration, refuses: Duration) {
    (.milliseconds(250), .milliseconds(10))
  }

  package init() {}

  @Sendable
  package func contains(_ endpoint: Endpoint) -> Bool {
    guard !endpoint.isLoopback, !endpoint.isUnspecified else { return true }
    return known.withLock { known in
      let (now, address) = (MonotonicClock.now(), endpoint.with(port: 0))
      let lifetime =
        known.addresses.contains(address) ? Self.lifetime.admits : Self.lifetime.refuses
      if now >= known.readAt + lifetime {
        // Keep the last list while descriptors are short.
        if let list = try? Interfaces.addresses() { known.addresses = Set(list.map(\.endpoint)) }
        known.readAt = now
      }
      return known.addresses.contains(address)
    }
  }
}
