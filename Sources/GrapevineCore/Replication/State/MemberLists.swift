/// Small indexes over the member table that save a gossip round from scanning all members.
struct MemberLists: Sendable {
  /// The members that are down or have left, in key order.
  private(set) var departed: [MemberKey] = []
  /// The members that this node most recently received packets from, ordered from oldest to newest.
  private(set) var recentlyHeard: [MemberKey] = []
  /// The watched addresses in ascending order, each with its number of live members.
  private var watched: [(endpoint: Endpoint, liveCount: Int)] = []

  static let recentlyHeardLimit = 32

  mutating func insert(_ key: MemberKey, at endpoint: Endpoint, isLive: Bool) {
    guard !isLive else { return adjustLiveCount(by: 1, at: endpoint) }
    departed.insert(key, at: departed.partitionPoint { $0 >= key })
  }

  mutating func remove(_ key: MemberKey, at endpoint: Endpoint, isLive: Bool) {
    guard !isLive else { return adjustLiveCount(by: -1, at: endpoint) }
    departed.remove(at: departed.partitionPoint { $0 >= key })
    departed.releaseSpareCapacity()
  }

  @inline(__always)
  mutating func recordHeard(_ key: MemberKey) {
    guard recentlyHeard.last != key else { return }
    if let index = recentlyHeard.lastIndex(of: key)
      ?? (recentlyHeard.count == Self.recentlyHeardLimit ? 0 : nil)
    {
      recentlyHeard.remove(at: index)
    }
    recentlyHeard.append(key)
  }

  mutating func removeHeard(_ key: MemberKey) { recentlyHeard.removeAll { $0 == key } }

  /// Replaces the watched addresses, and starts each count at zero.
  mutating func watch(_ endpoints: [Endpoint]) { watched = endpoints.sorted().map { ($0, 0) } }

  mutating func adjustLiveCount(by difference: Int, at endpoint: Endpoint) {
    if let index = index(of: endpoint) { watched[index].liveCount += difference }
  }

  /// Returns the number of live members at an address, or nil if the address isn't watched.
  func liveCount(at endpoint: Endpoint) -> Int? {
    index(of: endpoint).map { watched[$0].liveCount }
  }

  var watchedEndpoints: [Endpoint] { watched.map(\.endpoint) }

  /// Returns whether `other` has the same departed members and the same live count per address.
  func matches(_ other: MemberLists) -> Bool {
    departed == other.departed && watched.elementsEqual(other.watched, by: ==)
  }

  private func index(of endpoint: Endpoint) -> Int? {
    let index = watched.partitionPoint { $0.endpoint >= endpoint }
    return index < watched.count && watched[index].endpoint == endpoint ? index : nil
  }
}
