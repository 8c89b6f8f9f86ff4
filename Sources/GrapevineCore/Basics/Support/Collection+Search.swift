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
