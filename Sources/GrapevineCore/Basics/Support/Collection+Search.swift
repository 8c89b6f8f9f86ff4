extension RandomAccessCollection where Index == Int {
  /// Returns the first index whose element satisfies `predicate`, by binary search.
  ///
  /// All elements that satisfy `predicate` must come after all that don't.
  package func partitionPoint(_ predicate: (Element) -> Bool) -> Int {
    var (lower, upper) = (startIndex, endIndex)
    while lower < upper {
      let middle = (lower + upper) / 2
      if predicate(self[middle]) { upper = middle } else { lower = middle + 1 }
    }
    return lower
  }
}

extension Array where Element: Hashable {
  /// The most frequent element; ties go to the first.
  package var mostFrequent: Element? {
    let counts = Dictionary(map { ($0, 1) }, uniquingKeysWith: +)
    return self.max { counts[$0, default: 0] < counts[$1, default: 0] }
  }
}
