internal import GrapevineCommandLine

/// The number of nodes on each side of a network partition.
package enum PartitionShape: Sendable, Equatable {
  /// An explicit node count for each side.
  case sides([Int])
  /// The fraction of the nodes that is on the first of two sides.
  case share(Double)

  static let halves = PartitionShape.share(0.5)

  /// Parses side sizes such as `32/32`, or a fraction such as `0.25`.
  init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    if parts.count == 1 {
      guard let share = ValueText.decimal(text), share > 0, share < 1 else { return nil }
      self = .share(share)
    } else {
      let counts = parts.compactMap { try? ValueText.count($0) }
      guard counts.count == parts.count, counts.allSatisfy({ $0 > 0 }) else { return nil }
      self = .sides(counts)
    }
  }

  /// Returns the size of each side for a cluster of `count` nodes.
  ///
  /// Each side has at least one node. Returns nil if explicit sizes don't add up to `count`.
  func sizes(of count: Int) -> [Int]? {
    switch self {
    case .sides(let sizes):
      // Check each size first, so that the sum can't overflow.
      return sizes.allSatisfy { $0 < count } && sizes.reduce(0, +) == count ? sizes : nil
    case .share(let share):
      let first = min(max(Int((share * Double(count)).rounded()), 1), count - 1)
      return [first, count - first]
    }
  }
}

/// An algorithm that assigns keys to nodes.
package enum ShardAlgorithm: String, Sendable, CaseIterable {
  case ring
  case rendezvous
  case multiprobe
}
