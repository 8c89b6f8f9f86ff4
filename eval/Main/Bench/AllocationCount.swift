internal import CAllocations
internal import Synchronization

/// Counts the `malloc` calls and requested bytes of a benchmark.
struct AllocationCount: Equatable {
  var count: UInt64
  var size: UInt64

  /// Returns the allocations that `body` makes on the calling thread.
  ///
  /// The result includes allocations that other threads add with `credit(_:)` while `body` runs.
  static func measure(_ body: () throws -> Void) rethrows -> AllocationCount {
    let (count, size) = total
    try body()
    return AllocationCount(count: total.count - count, size: total.size - size)
  }

  private static var total: (count: UInt64, size: UInt64) {
    let own = allocations_of_thread()
    let count = own.count + creditedCount.load(ordering: .relaxed)
    return (count, own.size + creditedSize.load(ordering: .relaxed))
  }

  /// Runs `body`, and adds its allocations to the measurement that runs on another thread.
  static func credit(_ body: () -> Void) {
    let before = allocations_of_thread()
    body()
    let after = allocations_of_thread()
    creditedCount.wrappingAdd(after.count - before.count, ordering: .relaxed)
    creditedSize.wrappingAdd(after.size - before.size, ordering: .relaxed)
  }

  private static let creditedCount = Atomic<UInt64>(0)
  private static let creditedSize = Atomic<UInt64>(0)
}

extension AllocationCount {
  /// Formats the counts as the line that a child process prints for its parent.
  func line(of name: String) -> String { "\(name): \(count) allocations, \(size) bytes" }

  /// Parses the counts of the benchmark `name` from a child's output; nil if its line is missing.
  init?(in text: String, of name: String) {
    let words = text.split(separator: "\n").map { $0.split(separator: " ") }
    guard let line = words.first(where: { $0.first == "\(name):" }), line.count == 5,
      let count = UInt64(line[1]), let size = UInt64(line[3])
    else { return nil }
    self.init(count: count, size: size)
  }
}
