/// Tokens in ascending order, each with the index of its owner.
///
/// Tokens are evenly distributed, so a directory indexed by their top bits narrows a search to a
/// few tokens.
struct TokenTable: Sendable {
  private(set) var tokens: [UInt64] = []
  private(set) var owners: [UInt32] = []
  /// The start index of each bucket of tokens with the same top bits, plus a final end index.
  private var directory: [UInt32] = [0, 0, 0]
  private var shift: UInt64 = 63

  /// Sorts the tokens, breaking ties by the lower owner index.
  ///
  /// `owners` must be in ascending order.
  ///
  /// - Complexity: O(number of tokens), if they are evenly distributed.
  init(unsorted: [UInt64], owners unsortedOwners: [UInt32]) {
    precondition(unsorted.count == unsortedOwners.count, "a token without an owner")
    guard !unsorted.isEmpty else { return }
    buildDirectory(of: unsorted)
    var starts = directory
    var placed = [UInt64](repeating: 0, count: unsorted.count)
    var placedOwners = [UInt32](repeating: 0, count: unsorted.count)
    for index in unsorted.indices {
      let bucket = Int(unsorted[index] >> shift)
      let position = Int(starts[bucket])
      starts[bucket] += 1
      placed[position] = unsorted[index]
      placedOwners[position] = unsortedOwners[index]
    }
    tokens = consume placed
    owners = consume placedOwners
    sortBuckets()
  }

  /// Merges two tables to one of `count` tokens; `newOwners` renumbers or drops the old owners.
  init(merging old: TokenTable, as newOwners: [UInt32?], with added: TokenTable, count: Int) {
    var merged = [UInt64](repeating: 0, count: count)
    var mergedOwners = [UInt32](repeating: 0, count: count)
    var (position, next) = (0, 0)
    for (token, oldOwner) in zip(old.tokens, old.owners) {
      guard let owner = newOwners[Int(oldOwner)] else { continue }
      while next < added.count, (added.tokens[next], added.owners[next]) < (token, owner) {
        (merged[position], mergedOwners[position]) = (added.tokens[next], added.owners[next])
        (position, next) = (position + 1, next + 1)
      }
      (merged[position], mergedOwners[position]) = (token, owner)
      position += 1
    }
    merged.replaceSubrange(position..., with: added.tokens[next...])
    mergedOwners.replaceSubrange(position..., with: added.owners[next...])
    (tokens, owners) = (merged, mergedOwners)
    buildDirectory(of: merged)
  }

  private mutating func buildDirectory(of tokens: [UInt64]) {
    let bits = UInt64(max(1, Int.bitWidth - (tokens.count - 1).leadingZeroBitCount))
    shift = 64 - bits
    var starts = [UInt32](repeating: 0, count: 1 << Int(bits) + 1)
    for token in tokens { starts[Int(token &>> shift) + 1] += 1 }
    for index in 1..<starts.count { starts[index] += starts[index - 1] }
    directory = starts
  }

  var count: Int { tokens.count }

  /// The size of the arrays in bytes.
  var memorySize: Int { 8 * tokens.count + 4 * owners.count + 4 * directory.count }

  private mutating func sortBuckets() {
    for bucket in 0..<directory.count - 1 {
      let start = Int(directory[bucket])
      let end = Int(directory[bucket + 1])
      guard end - start > 1 else { continue }
      guard end - start <= 32 else {
        // Avoid quadratic insertion sort: crafted names can put many tokens into one bucket.
        sortLargeBucket(start..<end)
        continue
      }
      for index in start + 1..<end {
        let (token, owner) = (tokens[index], owners[index])
        var position = index
        while position > start, tokens[position - 1] > token {
          tokens[position] = tokens[position - 1]
          owners[position] = owners[position - 1]
          position -= 1
        }
        tokens[position] = token
        owners[position] = owner
      }
    }
  }

  private mutating func sortLargeBucket(_ range: Range<Int>) {
    let sorted = zip(tokens[range], owners[range]).sorted { $0 < $1 }
    for (index, (token, owner)) in zip(range, sorted) {
      tokens[index] = token
      owners[index] = owner
    }
  }

  /// The index of the first token at or above `key`; the number of tokens if there is none.
  ///
  /// - Complexity: O(1) if tokens are evenly distributed, O(log(tokens)) otherwise.
  func firstIndex(from key: UInt64) -> Int {
    let bucket = Int(key &>> shift)
    var lower = Int(directory[bucket])
    var upper = Int(directory[bucket + 1])
    while upper - lower > 8 {
      let middle = (lower + upper) / 2
      if tokens[middle] < key { lower = middle + 1 } else { upper = middle }
    }
    while lower < upper, tokens[lower] < key { lower += 1 }
    return lower
  }
}
