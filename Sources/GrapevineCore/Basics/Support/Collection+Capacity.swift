/// A collection that keeps its storage when elements are removed.
package protocol CapacityKeeping: Collection {
  var capacity: Int { get }
  /// Returns a copy with storage of its own, sized for the current elements.
  func compacted() -> Self
}

extension CapacityKeeping {
  /// Frees the storage that a past peak has left, once less than a quarter of it is in use.
  ///
  /// - Complexity: Amortized O(1) for each removed element.
  @inline(__always)
  package mutating func releaseSpareCapacity() {
    if capacity > 4 * count + 16 { self = compacted() }
  }
}

extension Array: CapacityKeeping {
  package func compacted() -> Self { map { $0 } }
}

extension ContiguousArray: CapacityKeeping {
  package func compacted() -> Self { ContiguousArray(lazy.map { $0 }) }
}

extension Dictionary: CapacityKeeping {
  package func compacted() -> Self {
    Dictionary(uniqueKeysWithValues: lazy.map { ($0.key, $0.value) })
  }
}

extension Set: CapacityKeeping {
  package func compacted() -> Self { Set(lazy.map { $0 }) }
}
