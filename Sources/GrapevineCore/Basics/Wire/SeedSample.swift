import GrapevineHashing

/// The lowest hashes of a node's seed endpoints, by which two nodes compare their seeds.
///
/// Host names wouldn't do: `web-gossip` is the same text in two Kubernetes namespaces.
package struct SeedSample: Sendable, Hashable {
  /// In ascending order.
  let hashes: [UInt32]

  package static var limit: Int { 16 }

  package init(_ endpoints: some Sequence<Endpoint>) {
    self.init(hashes: endpoints.map(Self.hash))
  }

  init(hashes: [UInt32]) { self.hashes = Array(Set(hashes).sorted().prefix(Self.limit)) }

  /// The hash of the whole sample, which is never 0.
  var hash: UInt32 { Self.shorten(hashes.reduce(0) { mix64($0, UInt64($1)) }) }

  /// Returns whether this sample had the hash `other` before one or two seeds were added.
  func extends(_ other: UInt32) -> Bool {
    hashes.indices.contains { first in
      hashes.indices[first...].contains { second in
        let rest = hashes.indices.filter { $0 != first && $0 != second }.map { hashes[$0] }
        return !rest.isEmpty && SeedSample(hashes: rest).hash == other
      }
    }
  }

  /// Returns the hashes that both samples have.
  func common(with other: SeedSample) -> [UInt32] { hashes.filter(other.hashes.contains) }

  /// Returns whether the seeds include an endpoint; nil if the sample can't tell.
  func lists(_ endpoint: Endpoint) -> Bool? {
    let hash = Self.hash(endpoint)
    return hashes.count == Self.limit && hash > hashes[Self.limit - 1] ? nil : hashes.contains(hash)
  }

  static func hash(_ endpoint: Endpoint) -> UInt32 {
    shorten(mix64(mix64(endpoint.high, endpoint.low), UInt64(endpoint.port)))
  }

  static func hash(name: String) -> UInt32 { shorten(XXH64.hash(name.utf8)) }

  private static func shorten(_ hash: UInt64) -> UInt32 { max(1, UInt32(truncatingIfNeeded: hash)) }
}
