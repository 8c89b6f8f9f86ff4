package import GrapevineCore

/// Parses the machine's IPv6 addresses from `/proc/self/net/if_inet6`.
///
/// Unlike getifaddrs(3), this file shows whether an address is deprecated or tentative.
package struct IPv6AddressTable: Sendable {
  package var entries: [Entry] = []

  package struct Entry: Sendable, Hashable {
    package let name: String
    package let endpoint: Endpoint
    package let isPreferred: Bool
  }

  /// The flags `IFA_F_DADFAILED`, `IFA_F_DEPRECATED` and `IFA_F_TENTATIVE`.
  private static let unpreferredFlags: UInt8 = 0x08 | 0x20 | 0x40

  /// Parses lines of six fields: address, interface index, prefix length, scope, flags and name.
  ///
  /// All numbers are hexadecimal.
  package init(_ text: String) {
    for line in text.split(separator: "\n") {
      let fields = line.split(separator: " ")
      guard fields.count == 6, fields[0].utf8.count == 32,
        let high = UInt64(fields[0].prefix(16), radix: 16),
        let low = UInt64(fields[0].suffix(16), radix: 16),
        let interface = UInt32(fields[1], radix: 16), let flags = UInt8(fields[4], radix: 16)
      else { continue }
      entries.append(
        Entry(
          name: String(fields[5]),
          endpoint: Endpoint(ipv6: high, low, scope: interface, port: 0),
          isPreferred: flags & Self.unpreferredFlags == 0
        )
      )
    }
  }

  /// The current table; empty on a machine without IPv6.
  package static var current: IPv6AddressTable {
    IPv6AddressTable((try? System.contents(of: "/proc/self/net/if_inet6")) ?? "")
  }

  /// Returns whether new connections may use this source address; true for an unlisted address.
  package func isPreferred(_ endpoint: Endpoint, of name: String) -> Bool {
    entries.first { $0.endpoint == endpoint && $0.name == name }?.isPreferred ?? true
  }
}
