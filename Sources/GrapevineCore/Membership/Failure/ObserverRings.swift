import GrapevineHashing

/// Assigns observers to members, using several independently ordered hash rings.
///
/// A member's observers are its successors, one from each ring.
///
/// The rings contain all live, unsuspected members and the local node. A suspected member still has
/// a position, so it keeps its observers. Every node computes the same observers from the same
/// table.
package struct ObserverRings {
  private let table: MemberTable
  private let ownSlot: Int
  /// The position of each member on each ring, indexed by ring and then by slot.
  private let positions: [[UInt64]]
  private var isOnRings: [Bool]

  /// The maximum number of members whose successors are found by linear scans.
  ///
  /// Sorting the full rings costs about as much as this many scans.
  package static let scanLimit = 32

  /// - Complexity: O(members × rings).
  package init(table: MemberTable, ringCount: Int, ownSlot: Int) {
    self.table = table
    self.ownSlot = ownSlot
    positions = (0..<UInt64(ringCount)).map { ring in
      (0..<table.count).map { mix64(table.key(inSlot: $0).rawValue, ring) }
    }
    isOnRings = (0..<table.count).map {
      $0 == ownSlot || (table.isLive($0) && !table.isSuspected($0))
    }
  }

  /// Removes a member from the rings, as if it were suspected.
  package mutating func remove(_ slot: Int) {
    isOnRings[slot] = false
  }

  /// Returns a member's observers: one per ring, all distinct, and never the member itself.
  ///
  /// If the member's successor on a ring is already an observer, the next one on that ring is used.
  /// So in a cluster of up to `ringCount + 1` members, all members observe each other.
  /// - Complexity: O(members × rings).
  package func observers(of slot: Int) -> [Int] { successors(of: slot).map(\.slot) }

  /// Returns a member's observers in ring order, with each observer's distance from the member.
  private func successors(of slot: Int) -> [(slot: Int, distance: UInt64)] {
    var observers: [(slot: Int, distance: UInt64)] = []
    for ring in positions {
      let start = ring[slot]
      var best: Int?
      var leastDistance = UInt64.max
      for other in ring.indices {
        // The distance test rejects most members, so it comes first.
        let distance = ring[other] &- start
        guard distance <= leastDistance, isOnRings[other], other != slot,
          !observers.contains(where: { $0.slot == other })
        else { continue }
        best = other
        leastDistance = distance
      }
      guard let best else { break }
      observers.append((best, leastDistance))
    }
    return observers
  }

  /// Returns a member's observers by binary search in the result of ``sortedRings()``.
  ///
  /// - Complexity: O(rings × (log(members) + rings)).
  private func successors(
    of slot: Int,
    in orders: [[(place: UInt64, slot: Int)]]
  ) -> [(slot: Int, distance: UInt64)] {
    var observers: [(slot: Int, distance: UInt64)] = []
    // Positions on a ring are unique, because they are a bijection of the keys.
    for (ring, order) in zip(positions, orders) {
      let lower = order.partitionPoint { $0.place >= ring[slot] }
      let circle = [order[lower...], order[..<lower]].joined()
      let next = circle.first { other in
        other.slot != slot && !observers.contains { $0.slot == other.slot }
      }
      guard let next else { break }
      observers.append((next.slot, next.place &- ring[slot]))
    }
    return observers
  }

  /// Returns the members of each ring, sorted by position.
  private func sortedRings() -> [[(place: UInt64, slot: Int)]] {
    let members = isOnRings.indices.filter { isOnRings[$0] }
    return positions.map { ring in
      members.map { (ring[$0], $0) }.sorted { $0.0 < $1.0 }
    }
  }

  /// Returns the live members that this node observes, with this node's rank among each member's
  /// observers.
  ///
  /// On ring r (counted from zero), at most r members can lie between a member and its observer:
  /// the observers that were already chosen on earlier rings. So only a few candidates need
  /// checking.
  /// - Complexity: O(members × rings²), or O(members × rings × (log(members) + rings)) if many
  ///   members are suspected and therefore candidates.
  package func observedMembers() -> [Observed] { neighborhood().observed }

  /// Computes this node's observers, the members it observes, and the ring arcs that determine
  /// those two sets.
  package func neighborhood() -> (observers: [Int], observed: [Observed], reach: Arcs) {
    var arcs = Arcs()
    var isCandidate = [Bool](repeating: false, count: table.count)
    for (ringIndex, ring) in positions.enumerated() {
      var nearest: [UInt64] = []
      for other in ring.indices where other != ownSlot && isOnRings[other] {
        let distance = ring[ownSlot] &- ring[other]
        if nearest.count > ringIndex, let last = nearest.last, distance >= last { continue }
        let index = nearest.firstIndex { $0 > distance } ?? nearest.count
        nearest.insert(distance, at: index)
        if nearest.count > ringIndex + 1 { nearest.removeLast() }
      }
      let span = nearest.count > ringIndex ? nearest[ringIndex] : .max
      arcs.add(ring: ringIndex, from: ring[ownSlot] &- span, length: span)
      for other in ring.indices where ring[ownSlot] &- ring[other] <= span {
        if other != ownSlot, table.isLive(other) { isCandidate[other] = true }
      }
    }
    /// Adds the arcs from a member to its observers, because any new member on such an arc would
    /// replace the observer.
    func addArcs(_ slot: Int, _ successors: [(slot: Int, distance: UInt64)]) {
      for ringIndex in positions.indices {
        let length = ringIndex < successors.count ? successors[ringIndex].distance : .max
        arcs.add(ring: ringIndex, from: positions[ringIndex][slot], length: length)
      }
    }
    let candidates = isCandidate.indices.filter { isCandidate[$0] }
    let orders = candidates.count > Self.scanLimit ? sortedRings() : nil
    let observers = successors(of: ownSlot)
    addArcs(ownSlot, observers)
    var observed: [Observed] = []
    for slot in candidates {
      let successors =
        orders.map { self.successors(of: slot, in: $0) } ?? self.successors(of: slot)
      addArcs(slot, successors)
      guard let rank = successors.firstIndex(where: { $0.slot == ownSlot }) else { continue }
      let observers = successors.map { table.key(inSlot: $0.slot) }
      observed.append(
        Observed(slot: slot, key: table.key(inSlot: slot), observers: observers, rank: rank)
      )
    }
    return (observers.map(\.slot), observed, arcs)
  }

  /// A member that this node observes.
  package struct Observed: Equatable {
    package var slot: Int
    package var key: MemberKey
    /// All of the member's observers, in round-robin order.
    package var observers: [MemberKey]
    /// This node's index in `observers`.
    package var rank: Int
  }

  /// The ring arcs that determine a node's observers and the members it observes.
  package struct Arcs: Sendable {
    private var segments: [Segment] = []

    private struct Segment {
      var ring: UInt64
      var start: UInt64
      var length: UInt64
    }

    fileprivate mutating func add(ring: Int, from start: UInt64, length: UInt64) {
      segments.append(Segment(ring: UInt64(ring), start: start, length: length))
    }

    /// Returns whether a member lies on one of the arcs, so that adding or removing it could change
    /// the node's neighborhood.
    package func contains(_ member: MemberKey) -> Bool {
      segments.contains { mix64(member.rawValue, $0.ring) &- $0.start <= $0.length }
    }
  }
}
