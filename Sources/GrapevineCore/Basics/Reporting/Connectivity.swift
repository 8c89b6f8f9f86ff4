/// Where a node stands in its cluster.
package enum Connectivity: String, Sendable {
  /// The node has seeds, and has neither found its cluster nor founded one.
  case searching
  /// The node is with at least half of the members.
  case connected
  /// Most members have fallen silent.
  case minority
}

/// Why a searching node may not found a cluster.
package enum SearchObstacle: String, Sendable {
  case refused = "a seed refuses this node"
  case blockedPeer = "a member that this node has met is in a minority, or is refused by a seed"
  case untried = "not all seeds have answered or failed yet"
  case unresolved = "the name of a seed doesn't resolve"
  case silent = "most seeds don't answer"
  case unlisted = "no seed is in a cluster, and this node's own address is not among the seeds"
}
