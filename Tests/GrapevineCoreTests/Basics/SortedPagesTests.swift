import GrapevineCore
import Testing

struct SortedPagesTests {
  @Test func `the set matches a sorted array while it grows and shrinks`() {
    var (set, random) = (SortedPages<Int>(), Xoshiro256(seed: 1))
    var numbers: [Int] = Array(0..<6 * SortedPages<Int>.pageLimit)
    random.shuffle(&numbers)
    for number in numbers { set.insert(number) }
    set.removeFirst(700)
    numbers.removeAll { $0 < 700 }
    while let number = numbers.popLast() {
      set.remove(number)
      guard numbers.count % 100 == 0, case let sorted = numbers.sorted() else { continue }
      #expect(Array(set.elements) == sorted && set.count == sorted.count)
      #expect(set.first(atOrAbove: number) == sorted.first { $0 > number })
    }
    #expect(set.first == nil)
  }
}
