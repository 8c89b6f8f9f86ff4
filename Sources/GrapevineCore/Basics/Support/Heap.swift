/// A binary min-heap.
package struct Heap<Element: Comparable & Sendable>: Sendable {
  private var elements: [Element] = []

  package init() {}

  package var count: Int { elements.count }
  package var min: Element? { elements.first }

  /// - Complexity: O(log(`count`)).
  package mutating func insert(_ element: Element) {
    elements.append(element)
    var child = elements.count - 1
    while child > 0 {
      let parent = (child - 1) / 2
      guard elements[child] < elements[parent] else { return }
      elements.swapAt(child, parent)
      child = parent
    }
  }

  /// - Complexity: O(log(`count`)).
  package mutating func popMin() -> Element? {
    guard let root = elements.first else { return nil }
    let last = elements.removeLast()
    elements.releaseSpareCapacity()
    guard !elements.isEmpty else { return root }
    elements[0] = last
    var parent = 0
    while true {
      var child = 2 * parent + 1
      guard child < elements.count else { return root }
      if child + 1 < elements.count, elements[child + 1] < elements[child] { child += 1 }
      guard elements[child] < elements[parent] else { return root }
      elements.swapAt(child, parent)
      parent = child
    }
  }

  /// Removes all elements that don't satisfy `isIncluded`, in O(n log n).
  package mutating func filter(_ isIncluded: (Element) -> Bool) {
    let kept = elements.filter(isIncluded)
    elements = []
    for element in kept { insert(element) }
  }
}
