/// Groups the user's pending queries: replication waits, reachability checks and round-trip times.
struct Queries: Sendable {
  var replication = ReplicationWaits()
  var reachability = ReachabilityChecks()
  var roundTrips = RoundTrips()

  var nextDue: Instant { min(replication.nextDue, reachability.nextDue) }

  /// Finishes all queries with their partial results, because no more packets will arrive.
  mutating func finishAll(_ node: inout LocalNode) {
    replication.finishAll(&node)
    reachability.finishAll(&node)
  }
}
