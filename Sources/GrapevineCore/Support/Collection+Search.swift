extension RandomAccessCollection where Index == Int {
  /// The first index from which `isPast` holds for all elements, by binary search.
  package func partitionPoint(_ isPast: (Element) -> Bool) -> Int {
    var (lower, upper) = (startIndex, endIndex)
    while lower < upper {
      let middle = (lower + upper) / 2
      if isPast(self[middle]) { upper = middle } else { lower = middle + 1 }
    }
    return lower
  }
}
