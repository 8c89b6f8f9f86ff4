/// A set of objects, compared by identity and kept in insertion order.
///
/// Adding and removing take amortized O(1) time. Elements must be class instances, optionally
/// wrapped in a protocol type.
struct ObjectList<Element> {
  /// The objects in order; nil where one was removed.
  private(set) var slots: [Element?] = []
  private var indices: [ObjectIdentifier: Int] = [:]

  /// The number of extra vacant slots allowed before compaction, so that short lists rarely
  /// compact.
  private static var compactionSlack: Int { 16 }

  var count: Int { indices.count }
  var isEmpty: Bool { indices.isEmpty }

  func contains(_ element: Element) -> Bool { indices[id(of: element)] != nil }

  mutating func append(_ element: Element) {
    indices[id(of: element)] = slots.count
    slots.append(element)
  }

  /// Appends an object unless it is in the list.
  mutating func insert(_ element: Element) where Element: AnyObject {
    if indices[ObjectIdentifier(element)] == nil { append(element) }
  }

  /// Removes an object if it is in the list.
  mutating func remove(_ element: Element) {
    guard !isEmpty, let index = indices.removeValue(forKey: id(of: element)) else { return }
    slots[index] = nil
    guard slots.count > 2 * count + Self.compactionSlack else { return }
    slots.removeAll { $0 == nil }
    for case (let index, let element?) in slots.enumerated() { indices[id(of: element)] = index }
  }

  private func id(of element: Element) -> ObjectIdentifier {
    ObjectIdentifier(element as AnyObject)
  }
}

extension ObjectList: Sendable where Element: Sendable {}

extension ObjectList: Sequence {
  func makeIterator() -> some IteratorProtocol<Element> {
    // In generic code, the key path `\.self` would be built anew for each loop.
    slots.lazy.compactMap { $0 }.makeIterator()
  }
}
