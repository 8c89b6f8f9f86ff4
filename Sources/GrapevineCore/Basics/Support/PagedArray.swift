/// An array of a fixed size whose copies share pages, so that a write copies only one page.
struct PagedArray<Element: Sendable>: RandomAccessCollection, Sendable {
  /// The first page is apart, so that a small array takes one allocation.
  private var head: [Element] = []
  private var tail: [[Element]] = []

  private static var pageSize: Int { 1_024 }

  init() {}

  /// Creates an array whose `count` is a power of two.
  init(repeating element: Element, count: Int) {
    head = Array(repeating: element, count: Swift.min(count, Self.pageSize))
    if count > Self.pageSize { tail = Array(repeating: head, count: count / Self.pageSize - 1) }
  }

  var startIndex: Int { 0 }
  var endIndex: Int { head.count + tail.count * Self.pageSize }

  subscript(index: Int) -> Element {
    @inline(__always) get {
      index < Self.pageSize ? head[index] : tail[index / Self.pageSize - 1][index % Self.pageSize]
    }
    @inline(__always) set {
      if index < Self.pageSize {
        head[index] = newValue
      } else {
        tail[index / Self.pageSize - 1][index % Self.pageSize] = newValue
      }
    }
  }
}
