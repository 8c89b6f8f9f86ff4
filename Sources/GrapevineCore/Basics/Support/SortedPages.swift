/// A sorted set in small pages, so that no change moves or copies all elements.
package struct SortedPages<Element: Comparable & Sendable>: Sendable {
  package private(set) var count: Int = 0
  private var pages: [[Element]] = []

  /// The maximum number of elements in a page.
  package static var pageLimit: Int { 512 }

  package init() {}

  package var first: Element? { pages.first?[0] }
  package var elements: FlattenSequence<[[Element]]> { pages.joined() }

  package func first(atOrAbove bound: Element) -> Element? {
    guard count > 0, case let (page, index) = locate(bound), index < pages[page].count else {
      return nil
    }
    return pages[page][index]
  }

  /// Adds an element that isn't in the set.
  package mutating func insert(_ element: Element) {
    count += 1
    guard count > 1 else { return pages = [[element]] }
    let (page, index) = locate(element)
    pages[page].insert(element, at: index)
    guard pages[page].count > Self.pageLimit else { return }
    let (all, half) = (pages[page], Self.pageLimit / 2)
    pages.replaceSubrange(page...page, with: [Array(all[..<half]), Array(all[half...])])
  }

  /// Removes an element that is in the set.
  package mutating func remove(_ element: Element) {
    let (page, index) = locate(element)
    pages[page].remove(at: index)
    pages[page].releaseSpareCapacity()
    count -= 1
    if pages[page].isEmpty {
      pages.remove(at: page)
      pages.releaseSpareCapacity()
    } else if page > 0, pages[page - 1].count + pages[page].count <= Self.pageLimit / 2 {
      pages[page - 1] += pages.remove(at: page)
    }
  }

  package mutating func removeFirst(_ removedCount: Int) {
    count -= removedCount
    var (rest, page) = (removedCount, 0)
    while rest > 0, pages[page].count <= rest {
      (rest, page) = (rest - pages[page].count, page + 1)
    }
    pages.removeFirst(page)
    pages.releaseSpareCapacity()
    if rest > 0 { pages[0].removeFirst(rest) }
  }

  private func locate(_ element: Element) -> (page: Int, index: Int) {
    let page = (0..<pages.count - 1).partitionPoint { pages[$0][pages[$0].count - 1] >= element }
    return (page, pages[page].partitionPoint { $0 >= element })
  }
}
