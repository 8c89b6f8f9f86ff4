/// The few members that a round has to look at, so that it needn't look at all.
struct MemberLists: Sendable {
  /// The members that are down or have left, in key order.
  private(set) var departed: [MemberKey] = []
  /// The members that were heard last, the latest at the end.
  private(set) var heard: [MemberKey] = []
  /// Some addresses in ascending order, each with the number of live members that have it.
  private var watched: [(endpoint: Endpoint, liveCount: Int)] = []

  static let heardLimit = 32

  mutating func insert(_ key: MemberKey, at endpoint: Endpoint, isLive: Bool) {
    guard !isLive else { return count(1, at: endpoint) }
    departed.insert(key, at: departed.partitionPoint { $0 >= key })
  }

  mutating func remove(_ key: MemberKey, at endpoint: Endpoint, isLive: Bool) {
    guard !isLive else { return count(-1, at: endpoint) }
    departed.remove(at: departed.partitionPoint { $0 >= key })
  }

  @inline(__always)
  mutating func noteHeard(_ key: MemberKey) {
    guard heard.last != key else { return }
    if let index = heard.lastIndex(of: key) ?? (heard.count == Self.heardLimit ? 0 : nil) {
      heard.remove(at: index)
    }
    heard.append(key)
  }

  mutating func forgetHeard(_ key: MemberKey) { heard.removeAll { $0 == key } }

  /// Begins to count at these addresses, from zero, and at no others.
  mutating func watch(_ endpoints: [Endpoint]) { watched = endpoints.sorted().map { ($0, 0) } }

  mutating func count(_ difference: Int, at endpoint: Endpoint) {
    if let index = index(of: endpoint) { watched[index].liveCount += difference }
  }

  /// How many live members have an address; nil if it isn't watched.
  func liveCount(at endpoint: Endpoint) -> Int? {
    index(of: endpoint).map { watched[$0].liveCount }
  }

  var watchedEndpoints: [Endpoint] { watched.map(\.endpoint) }

  /// Says whether both have the same members as departed, and the same counts at addresses.
  func agrees(with other: MemberLists) -> Bool {
    departed == other.departed && watched.elementsEqual(other.watched, by: ==)
  }

  private func index(of endpoint: Endpoint) -> Int? {
    let index = watched.partitionPoint { $0.endpoint >= endpoint }
    return index < watched.count && watched[index].endpoint == endpoint ? index : nil
  }
}
