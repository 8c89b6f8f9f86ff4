/// A sliding window over a session's sequence numbers that detects replays.
///
/// It tracks the last ``size`` numbers and rejects all older ones.
package struct ReplayWindow: Sendable {
  /// The window's size: a packet this far behind the latest one, or further, is rejected.
  package static let size: UInt64 = 1_024

  /// One more than the highest number received; 0 if none was received.
  private var end: UInt64 = 0
  /// A bit for each number modulo the size.
  private var bits = [UInt64](repeating: 0, count: Int(size / 64))

  package init() {}

  /// Returns whether the number is neither a duplicate nor too old for the window.
  package func isFresh(_ number: UInt64) -> Bool {
    guard number < end else { return number < .max }
    guard end - number <= Self.size else { return false }
    return bits[Self.word(number)] & Self.bit(number) == 0
  }

  /// Records a number, which must be fresh.
  package mutating func insert(_ number: UInt64) {
    precondition(isFresh(number), "\(number) comes again")
    if number >= end {
      if number - end >= Self.size {
        for index in bits.indices { bits[index] = 0 }
      } else {
        // Clear the skipped numbers' bits, which belonged to numbers that have left the window.
        for skipped in end..<number { bits[Self.word(skipped)] &= ~Self.bit(skipped) }
      }
      end = number + 1
    }
    bits[Self.word(number)] |= Self.bit(number)
  }

  private static func word(_ number: UInt64) -> Int { Int(number % size / 64) }
  private static func bit(_ number: UInt64) -> UInt64 { 1 << (number % 64) }
}
