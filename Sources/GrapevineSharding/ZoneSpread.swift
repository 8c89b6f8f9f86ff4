/// Numbers the zones of a list of peers, so that a lookup compares no names.
@usableFromInline
struct ZoneTable: Sendable {
  /// The number of each zone.
  private(set) var numberByZone: [String?: Int] = [:]
  /// The number of each peer's zone.
  @usableFromInline private(set) var peerZones: [Int] = []
  /// The number of peers in each zone; empty if no peer has a zone.
  private(set) var sizes: [Int] = []

  @inlinable
  init(_ peers: [some ShardPeer]) {
    self.init(zones: peers.contains { $0.zone != nil } ? peers.map(\.zone) : [])
  }

  @usableFromInline
  init(zones: [String?]) {
    for zone in zones {
      let number = numberByZone[zone] ?? sizes.count
      if number == sizes.count {
        numberByZone[zone] = number
        sizes.append(0)
      }
      peerZones.append(number)
      sizes[number] += 1
    }
  }
}

/// Chooses a key's owners in rounds, each of which takes the next peer of every zone.
///
/// A peer's round doesn't depend on other zones. So if a zone is lost, the other owners remain.
@usableFromInline
struct ZoneSpread {
  /// The indices of the chosen peers.
  @usableFromInline private(set) var places: [Int?]
  /// The places that each round has yet to fill.
  private var rounds: [Range<Int>] = []
  private var offeredCounts: [Int]
  private var missingCount: Int

  /// Returns nil if `count` is out of range, or if zones make no difference.
  @usableFromInline
  init?(count: Int, _ zones: ZoneTable) {
    guard count > 1, count <= zones.peerZones.count else { return nil }
    (places, missingCount) = (Array(repeating: nil, count: count), count)
    offeredCounts = Array(repeating: 0, count: zones.sizes.count)
    while case let start = rounds.last?.upperBound ?? 0, start < count {
      rounds.append(start..<min(count, start + zones.sizes.count { $0 > rounds.count }))
    }
  }

  @inlinable
  func owners<Peer>(among peers: [Peer]) -> [Peer] {
    var owners: [Peer] = []
    owners.reserveCapacity(places.count)
    for case let index? in places { owners.append(peers[index]) }
    return owners
  }

  /// Considers the next peer in the key's order of preference, and returns whether more are needed.
  @usableFromInline
  mutating func offer(_ peer: Int, in zone: Int) -> Bool {
    let round = offeredCounts[zone]
    guard round < rounds.count, let place = rounds[round].popFirst() else { return true }
    (places[place], offeredCounts[zone]) = (peer, round + 1)
    missingCount -= 1
    return missingCount > 0
  }
}
