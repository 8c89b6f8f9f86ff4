// Tells the members of this node's zone from the others. A node without a zone sees one circle.
extension LocalNode {
  /// Whether this node has a zone, and the cluster has others, but not too many.
  @inline(__always)
  var usesZones: Bool { 2...ZoneIndex.limit ~= members.zones?.circles.count ?? 0 }

  /// The members of this node's zone.
  @inline(__always)
  var ownZone: Circle { members.zones?[configuration.zone] ?? .all }

  /// The members that this node prefers: its zone, if it ``usesZones``.
  @inline(__always)
  var home: Circle { usesZones ? ownZone : .all }

  /// The other members of ``home``, beginning after this node.
  var nearPeers: LiveSlots { LiveSlots(on: Arc(excluding: key), of: home, in: members) }

  /// The zones that have a name, if this node ``usesZones``.
  var namedZones: [Circle] {
    usesZones ? members.zones?.circles.filter { !$0.isZoneless } ?? [] : []
  }

  /// The named zones other than this node's.
  var farZones: [Circle] { namedZones.filter { $0.zone != configuration.zone } }

  /// The numbers of zones with and without a name; one named zone unless this node ``usesZones``.
  package var zoneCounts: (named: Int, unnamed: Int) {
    guard usesZones, let circles = members.zones?.circles else { return (1, 0) }
    return circles[0].isZoneless ? (circles.count - 1, 1) : (circles.count, 0)
  }

  /// Returns whether a member is in this node's zone, in a cluster with other zones.
  @inline(__always)
  func isNear(_ member: MemberKey) -> Bool {
    usesZones && members.zone(of: member) == configuration.zone
  }

  /// Returns whether a member has a zone that isn't this node's.
  @inline(__always)
  func isFar(_ member: MemberKey) -> Bool {
    usesZones && members.zone(of: member).map { $0 != configuration.zone } == true
  }

  /// Returns the slot of a random live peer, from this node's zone if that has one.
  mutating func randomNearMember() -> Int? {
    guard usesZones, case let peers = nearPeers, !peers.isEmpty else { return randomLiveMember() }
    let distances = prefersContacts ? Connections.distances(among: peers.count) : []
    guard !distances.isEmpty else { return peers[random.index(peers.count)] }
    return peers[distances[random.index(distances.count)] - 1]
  }
}
