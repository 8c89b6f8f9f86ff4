/// Groups the user's pending queries: replication waits, and checks of the network.
struct Queries: Sendable {
  var replication = ReplicationWaits()
  var reachability = ReachabilityChecks()
  var roundTrips = RoundTrips()
  var checkups: Checkups = Checkups()

  @inline(__always)
  var nextDue: Instant { min(replication.nextDue, min(reachability.nextDue, checkups.nextDue)) }

  /// Finishes all queries with their partial results, because no more packets will arrive.
  mutating func finishAll(_ node: inout LocalNode) {
    replication.finishAll(&node)
    reachability.finishAll(&node)
    checkups.finish(&node)
  }
}
