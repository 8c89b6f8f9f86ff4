/// What users want to know of other members, and wait for.
struct Queries: Sendable {
  var spreads = Spreads()
  var reaches = Reaches()
  var roundTrips = RoundTrips()

  var nextDue: Instant { min(spreads.nextDue, reaches.nextDue) }

  /// Ends all waits with what they have found: no packet comes any more that could end them.
  mutating func endAll(_ node: inout LocalNode) {
    spreads.endAll(&node)
    reaches.endAll(&node)
  }
}
