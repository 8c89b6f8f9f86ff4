/// An array of a fixed size whose copies share pages, so that a write copies only one page.
struct PagedArray<Element: Sendable>: Sendable {
  private(set) var count: Int = 0
  /// The first page is apart, so that a small array takes one allocation.
  private var head: [Element] = []
  private var tail: [[Element]] = []

  private static var pageSize: Int { 1_024 }

  init() {}

  /// Creates an array whose `count` is a power of two.
  init(repeating element: Element, count: Int) {
    self.count = count
    head = Array(repeating: element, count: min(count, Self.pageSize))
    if count > Self.pageSize { tail = Array(repeating: head, count: count / Self.pageSize - 1) }
  }

  subscript(index: Int) -> Element {
    @inline(__always) get {
      index < head.count ? head[index] : tail[index / Self.pageSize - 1][index % Self.pageSize]
    }
    @inline(__always) set {
      if index < head.count {
        head[index] = newValue
      } else {
        tail[index / Self.pageSize - 1][index % Self.pageSize] = newValue
      }
    }
  }
}
