/// A time for some of this node's entries, found by their versions.
struct VersionTimes: Sendable {
  struct Item: Comparable, Sendable {
    let version: Version
    let time: Instant

    static func < (first: Item, second: Item) -> Bool { first.version < second.version }
    static func == (first: Item, second: Item) -> Bool { first.version == second.version }
  }

  private(set) var items: SortedPages<Item> = SortedPages()

  mutating func add(_ time: Instant, for version: Version) {
    items.insert(Item(version: version, time: time))
  }

  @discardableResult
  mutating func remove(_ version: Version) -> Instant? {
    guard let item = items.first(atOrAbove: Item(version: version, time: .zero)),
      item.version == version
    else { return nil }
    items.remove(item)
    return item.time
  }

  mutating func removeOldest(_ count: Int) { items.removeFirst(count) }
}
