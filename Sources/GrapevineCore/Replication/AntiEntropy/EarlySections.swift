/// Keeps sections that have overtaken the section that they build on, until that one arrives.
///
/// Consecutive pushes take different trees, so they often arrive out of order.
package struct EarlySections: Sendable {
  struct Item: Sendable {
    let key: MemberKey
    let arrivedAt: Instant
    /// The state field, whose entries are all of `bytes`.
    let state: Section.State
    let bytes: [UInt8]
  }

  /// The sections, oldest first.
  private var items: [Item] = []
  private(set) var size: Int = 0

  /// The maximum number of sections; a further one replaces the oldest.
  package static let limit: Int = 1_024
  /// The maximum size of all their entries, in bytes.
  package static let sizeLimit: Int = 1 << 20

  /// The number of old sections that shows that repairs don't keep up with the losses.
  private static var backlogCount: Int { 64 }
  private static var backlogSize: Int { 131_072 }

  var count: Int { items.count }

  /// Returns whether many sections have waited for an interval, or are large together.
  func isBackedUp(_ node: borrowing LocalNode) -> Bool {
    items.count >= Self.backlogCount
      && (node.clock.since(items[Self.backlogCount - 1].arrivedAt) >= node.interval
        || size > Self.backlogSize)
  }

  mutating func add(
    _ state: Section.State,
    _ bytes: Span<UInt8>,
    of key: MemberKey,
    now: Instant
  ) {
    // Each lane brings a copy.
    let isKnown = items.contains {
      $0.key == key && $0.state.base == state.base && $0.state.entries.count == state.entries.count
    }
    guard !isKnown else { return }
    var moved = state
    moved.entries = 0..<state.entries.count
    let content = copy(bytes, state.entries) + copy(bytes, state.lifetimes)
    moved.lifetimes = state.entries.count..<content.count
    items.append(Item(key: key, arrivedAt: now, state: moved, bytes: content))
    size += content.count
    while items.count > Self.limit || size > Self.sizeLimit {
      size -= items.removeFirst().bytes.count
    }
  }

  /// Removes and returns a section that a replica at `version` can apply.
  mutating func next(of key: MemberKey, upTo version: Version) -> Item? {
    guard let index = items.firstIndex(where: { $0.key == key && $0.state.base <= version }) else {
      return nil
    }
    size -= items[index].bytes.count
    return items.remove(at: index)
  }

  /// Drops the sections that arrived before `time`.
  mutating func expire(before time: Instant) {
    guard items.capacity > 0 else { return }
    items = items.filter { $0.arrivedAt >= time }
    size = items.reduce(0) { $0 + $1.bytes.count }
  }
}
