/// Chooses a key's owners in rounds, each of which takes the next peer of every zone.
///
/// A peer's round doesn't depend on other zones. So if a zone is lost, the other owners remain.
@usableFromInline
struct ZoneSpread<Peer: ShardPeer> {
  /// The owners so far, and the number that each round still takes.
  private var rounds: [(owners: [Peer], room: Int)] = []
  private var offeredCounts: [String?: Int] = [:]
  private var missingCount: Int

  /// Returns nil if `count` is out of range, or if zones make no difference.
  @usableFromInline
  init?(count: Int, sizes: [Int]) {
    guard count > 1, count <= sizes.reduce(0, +) else { return nil }
    missingCount = count
    var rest = count
    while rest > 0 {
      let room = min(rest, sizes.count { $0 > rounds.count })
      rounds.append(([], room))
      rest -= room
    }
  }

  /// Returns the number of peers in each zone; empty if no peer has a zone.
  @inlinable
  static func sizes(_ peers: [Peer]) -> [Int] {
    guard peers.contains(where: { $0.zone != nil }) else { return [] }
    return Dictionary(peers.lazy.map { ($0.zone, 1) }, uniquingKeysWith: +).map(\.value).sorted()
  }

  @usableFromInline
  var owners: [Peer] { rounds.flatMap(\.owners) }

  /// Considers the next peer in the key's order of preference, and returns whether more are needed.
  @usableFromInline
  mutating func offer(_ peer: Peer) -> Bool {
    let round = offeredCounts[peer.zone] ?? 0
    guard round < rounds.count, rounds[round].room > 0 else { return true }
    offeredCounts[peer.zone] = round + 1
    rounds[round].owners.append(peer)
    rounds[round].room -= 1
    missingCount -= 1
    return missingCount > 0
  }
}
