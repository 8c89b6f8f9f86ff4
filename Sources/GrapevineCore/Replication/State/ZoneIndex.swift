/// The live members of each zone.
package struct ZoneIndex: Sendable, Equatable {
  /// The zones in the order of their names, after the members without a zone; none is empty.
  private(set) var circles: [Circle] = []

  /// The number of zones above which a node ignores them, because it sends a copy to each.
  package static var limit: Int { 16 }

  subscript(zone: String?) -> Circle {
    let circle = circles[index(of: zone)...].first
    return circle.flatMap { $0.zone == zone ? $0 : nil } ?? Circle(zone: zone, members: [])
  }

  mutating func insert(_ key: MemberKey, into zone: String?) {
    let index = index(of: zone)
    if index == circles.count || circles[index].zone != zone {
      circles.insert(Circle(zone: zone, members: []), at: index)
    }
    let rank = rank(of: key, at: index)
    circles[index].members?.insert(key, at: rank)
  }

  mutating func remove(_ key: MemberKey, from zone: String?) {
    let index = index(of: zone)
    let rank = rank(of: key, at: index)
    circles[index].members?.remove(at: rank)
    circles[index].members?.releaseSpareCapacity()
    if circles[index].members == [] { circles.remove(at: index) }
    circles.releaseSpareCapacity()
  }

  private func index(of zone: String?) -> Int {
    circles.partitionPoint { $0.zone ?? "" >= zone ?? "" }
  }

  private func rank(of key: MemberKey, at index: Int) -> Int {
    circles[index].members?.partitionPoint { $0 >= key } ?? 0
  }
}
