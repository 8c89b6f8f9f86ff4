/// Groups the user's pending queries: replication waits, reachability checks and round-trip times.
struct Queries: Sendable {
  var spreads = Spreads()
  var reaches = Reaches()
  var roundTrips = RoundTrips()

  var nextDue: Instant { min(spreads.nextDue, reaches.nextDue) }

  /// Finishes all queries with their partial results, because no more packets will arrive.
  mutating func endAll(_ node: inout LocalNode) {
    spreads.endAll(&node)
    reaches.endAll(&node)
  }
}
