import GrapevineCore

/// A queue of numbered requests, any of which can leave early.
struct Line: Sendable {
  /// May hold numbers that have left, but not at either end.
  private var order: ArraySlice<Int> = []
  private var present: Set<Int> = []
  /// Judges whether the line is overloaded; it starts anew whenever the line is empty.
  var shedder: LoadShedder = LoadShedder()

  var count: Int { present.count }
  var isEmpty: Bool { present.isEmpty }
  var first: Int? { order.first }
  var last: Int? { order.last }

  /// The numbers from first to last; O(`count`).
  var all: [Int] {
    var unseen = present
    return order.filter { unseen.remove($0) != nil }
  }

  mutating func append(_ number: Int) {
    if order.count > 2 * count + 16 { order = all[...] }
    order.append(number)
    present.insert(number)
  }

  mutating func remove(_ number: Int) {
    present.remove(number)
    guard !isEmpty else { return self = Line() }
    while let first, !present.contains(first) { order.removeFirst() }
    while let last, !present.contains(last) { order.removeLast() }
  }
}
