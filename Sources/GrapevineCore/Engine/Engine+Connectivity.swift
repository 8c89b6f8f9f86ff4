// Says where the node stands in its cluster.
extension Engine {
  package func connectivity(now: Instant) -> Connectivity {
    guard !joins.joining.search.isActive else { return .searching }
    return locks.minority.isInMinority(liveCount: node.members.liveCount, now: now)
      ? .minority : .connected
  }

  /// Returns whether the node takes no locks without a lease, because most members don't answer it.
  package func waitsInMinority(now: Instant) -> Bool { now < locks.minority.endsAt }

  /// Why the node still searches; nil if it doesn't.
  package var searchObstacle: SearchObstacle? {
    joins.joining.search.obstacle(joins.joining.seeds, node)
  }

  /// Announces that nodes which stop in a minority must not count this one.
  package mutating func becomeVisitor(now: Instant) {
    _ = try? setReserved(ReservedKeys.visitor, [], now: now)
  }

  var isolation: Isolation? {
    locks.grace.isInMinority ? .blocked : joins.joining.search.isolation(joins.joining.seeds, node)
  }
}
