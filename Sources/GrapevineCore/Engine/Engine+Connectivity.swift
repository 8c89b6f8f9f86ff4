// Says where the node stands in its cluster, and takes the inputs of its search.
extension Engine {
  package func connectivity(now: Instant) -> Connectivity {
    guard !joins.search.isActive else { return .searching }
    return locks.minority.isInMinority(liveCount: node.members.liveCount, now: now)
      ? .minority : .connected
  }

  /// Returns whether the node takes no locks without a lease, because most members don't answer it.
  package func waitsInMinority(now: Instant) -> Bool { now < locks.minority.endsAt }

  /// Why the node still searches; nil if it doesn't.
  package var searchObstacle: SearchObstacle? { joins.search.obstacle(node) }

  /// Makes the node look for its cluster, unless it has already had a peer or a lock.
  ///
  /// A program that `heedsRefusals` doesn't start its work while a seed refuses it.
  package mutating func beginSearch(heedsRefusals: Bool = false, now: Instant) {
    tick(now)
    if locks.grace.isNew {
      joins.search.begin(heedsRefusals: heedsRefusals || node.configuration.stopsInMinority)
    }
    locks.setSearching(joins.search.isActive, &node)
  }

  /// Gives a searching node the addresses of all its seeds, which the caller then joins.
  ///
  /// The list `isComplete` if all names have resolved.
  package mutating func setSeeds(_ endpoints: [Endpoint], isComplete: Bool, now: Instant) {
    tick(now)
    joins.search.setSeeds(endpoints, isComplete: isComplete, now: node.clock)
  }

  /// Announces that nodes which stop in a minority must not count this one.
  package mutating func becomeVisitor(now: Instant) {
    _ = try? setReserved(ReservedKeys.visitor, [], now: now)
  }

  mutating func advanceSearch() {
    joins.search.advance(&node)
    guard !joins.search.isActive else { return }
    locks.setSearching(false, &node)
    if joins.search.phase == .founded { node.emit(.detail(.founded)) }
    node.emit(.peerChanged(node.id))
  }

  var isolation: Isolation? { locks.grace.isInMinority ? .blocked : joins.search.isolation(node) }
}
