/// An amount of broadcasts on one topic that a receiver has yet to read.
package struct Unread: Sendable, Hashable {
  package var count: Int
  /// The size in bytes.
  package var size: Int

  /// The amount from which a broadcast that can wait does so.
  ///
  /// Reports lag behind, so a receiver may get twice as much. Its queue has room for that.
  package static var limit: Unread { Unread(count: 4_096, size: 4 << 20) }
  /// Where a receipt's ranges stop being gaps.
  private static var base: UInt64 { 1 << 61 }

  package init(count: Int = 0, size: Int = 0) { (self.count, self.size) = (count, size) }

  /// Reads the amount from a receipt's ranges; nil if they are all gaps.
  init?(in ranges: [Range<UInt64>]) {
    guard let last = ranges.last, last.lowerBound >= Self.base else { return nil }
    self.init(count: Int(min(last.lowerBound - Self.base, 1 << 40)), size: min(last.count, 1 << 40))
  }

  /// The range that ends a receipt.
  var range: Range<UInt64> {
    let start = Self.base + UInt64(count)
    return start..<start + UInt64(max(size, 1))
  }

  var isFull: Bool { count >= Self.limit.count || size >= Self.limit.size }
  /// Whether senders need to know of the amount.
  package var isNotable: Bool { 16 * count >= Self.limit.count || 16 * size >= Self.limit.size }

  static func + (first: Unread, second: Unread) -> Unread {
    Unread(count: first.count + second.count, size: first.size + second.size)
  }
}
