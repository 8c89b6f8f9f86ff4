import GrapevineHashing

/// Collects, sorts and filters the peer properties that placement depends on.
@usableFromInline
struct Roster: Sendable {
  struct Entry {
    let name: String
    /// The XXH64 of the name.
    let hash: UInt64
    let weight: Int32
    let state: PeerState
  }

  private(set) var entries: [Entry] = []
  /// Whether the entries have no viewers and are sorted by name without duplicates.
  private var isNormalized = true
  private var hasNonParticipants = false

  /// Creates an empty roster with capacity for this many peers.
  @usableFromInline
  init(capacity: Int) {
    entries.reserveCapacity(capacity)
  }
}

extension Roster {
  /// Clamps a weight to the range 1 to 10,000.
  static func clamped(weight: Int) -> Int { min(max(weight, 1), 10_000) }

  var hashes: [UInt64] { entries.map(\.hash) }

  var weights: [Int] { entries.map { Int($0.weight) } }

  @usableFromInline
  mutating func add(_ name: String, _ state: PeerState, _ weight: Int) {
    if state == .viewer {
      isNormalized = false
    } else if isNormalized, let last = entries.last, compareBytes(last.name, name) >= 0 {
      isNormalized = false
    }
    if state != .participant { hasNonParticipants = true }
    entries.append(
      Entry(
        name: name,
        hash: XXH64.hash(name),
        weight: Int32(Self.clamped(weight: weight)),
        state: state
      )
    )
  }

  /// Sorts the entries by the bytes of their names, and removes viewers and duplicate names.
  ///
  /// - Returns: The previous indices of the remaining entries; nil if nothing changed.
  @usableFromInline
  mutating func normalize() -> [Int]? {
    guard !isNormalized else { return nil }
    var order = entries.indices.sorted { first, second in
      let comparison = compareBytes(entries[first].name, entries[second].name)
      return comparison < 0 || (comparison == 0 && first < second)
    }
    // Among entries with the same name the first one wins, even if it is a viewer.
    var last: Int?
    order.removeAll { index in
      if let last, compareBytes(entries[last].name, entries[index].name) == 0 { return true }
      last = index
      return false
    }
    order.removeAll { entries[$0].state == .viewer }
    keep(order)
    isNormalized = true
    return order
  }

  /// Removes the peers that are not eligible for writes.
  ///
  /// - Returns: The previous indices of the remaining entries; nil if none was removed.
  @usableFromInline
  mutating func keepWriters() -> [Int]? {
    guard hasNonParticipants else { return nil }
    let order = entries.indices.filter { entries[$0].state.isEligible(for: .readWrite) }
    guard order.count < entries.count else { return nil }
    keep(order)
    return order
  }

  private mutating func keep(_ order: [Int]) {
    entries = order.map { entries[$0] }
  }
}
