/// Objects in the order in which they were added, each there once.
///
/// Adding and removing cost O(1), amortised, however many there are. An element is an instance of a
/// class, behind a protocol or not.
struct ObjectList<Element> {
  /// The objects in order; nil where one was removed.
  private(set) var places: [Element?] = []
  private var indices: [ObjectIdentifier: Int] = [:]

  /// Vacant places that are let be in the shortest list.
  private static var vacantMinimum: Int { 16 }

  var count: Int { indices.count }
  var isEmpty: Bool { indices.isEmpty }

  func contains(_ element: Element) -> Bool { indices[id(of: element)] != nil }

  mutating func append(_ element: Element) {
    indices[id(of: element)] = places.count
    places.append(element)
  }

  /// Removes an object; nothing happens if it is not there.
  mutating func remove(_ element: Element) {
    guard !isEmpty, let index = indices.removeValue(forKey: id(of: element)) else { return }
    places[index] = nil
    guard places.count > 2 * count + Self.vacantMinimum else { return }
    places.removeAll { $0 == nil }
    for case (let index, let element?) in places.enumerated() { indices[id(of: element)] = index }
  }

  private func id(of element: Element) -> ObjectIdentifier {
    ObjectIdentifier(element as AnyObject)
  }
}

extension ObjectList: Sendable where Element: Sendable {}

extension ObjectList: Sequence {
  func makeIterator() -> some IteratorProtocol<Element> {
    places.lazy.compactMap(\.self).makeIterator()
  }
}
