/// A FIFO queue whose first element can be read and modified in place.
package struct PeekableQueue<Element> {
  private var elements: [Element] = []
  private var head = 0

  package init() {}

  package var count: Int { elements.count - head }
  package var isEmpty: Bool { head == elements.count }

  package var first: Element? {
    get { isEmpty ? nil : elements[head] }
    set {
      precondition(!isEmpty, "there is no first element to change")
      if let newValue { elements[head] = newValue }
    }
  }

  /// The elements in queue order.
  package var all: ArraySlice<Element> { elements[head...] }

  package mutating func append(_ element: Element) {
    elements.append(element)
  }

  package mutating func append(contentsOf added: [Element]) {
    elements.append(contentsOf: added)
  }

  /// Removes and returns the first element.
  ///
  /// - Complexity: O(1) amortized.
  package mutating func popFirst() -> Element? {
    guard let first else { return nil }
    drop(1)
    return first
  }

  /// Removes and returns the first `count` elements.
  ///
  /// - Complexity: O(`count`) amortized.
  package mutating func popFirst(_ count: Int) -> [Element] {
    precondition(count <= self.count, "\(count) elements asked of \(self.count)")
    let removed = Array(elements[head..<head + count])
    drop(count)
    return removed
  }

  package mutating func removeAll() {
    elements.removeAll(keepingCapacity: true)
    head = 0
  }

  private mutating func drop(_ count: Int) {
    head += count
    if head == elements.count {
      removeAll()
    } else if head >= 64, head * 2 >= elements.count {
      elements.removeSubrange(..<head)
      head = 0
    }
  }
}
