package import GrapevineCore

/// A sliding window over a session's sequence numbers that detects replays.
///
/// A sender has one counter for all receivers, so a slightly delayed packet can be thousands of
/// numbers behind. The window therefore slides with a delay, and stores only the parts in use.
package struct ReplayWindow: Sendable {
  /// How many numbers, up to the highest one, stay in the window however old they are.
  package static let size: UInt64 = 1_024
  /// How long lower numbers stay in the window after they have been overtaken.
  package static let delay: TimeAmount = .seconds(1)
  /// The maximum number of blocks; with more, the window slides at once.
  package static let blockLimit: Int = 1_024

  /// The lowest number in the window.
  private var start: UInt64 = 0
  /// The next value of `start`, and when it takes effect.
  private var slide: (start: UInt64, dueAt: Instant) = (0, .zero)
  private var highest: UInt64 = 0
  /// A bit for each received number, in ascending blocks of 64 numbers.
  private var blocks: [(index: UInt64, bits: UInt64)] = []

  package init() {}

  /// Returns whether the number is neither a duplicate nor too old for the window.
  package func isFresh(_ number: UInt64) -> Bool {
    guard number >= start, number < .max else { return false }
    guard let block = blocks.last(where: { $0.index <= number / 64 }) else { return true }
    return block.index < number / 64 || block.bits & Self.bit(number) == 0
  }

  /// Records a number, which must be fresh.
  package mutating func insert(_ number: UInt64, at now: Instant) {
    precondition(isFresh(number), "\(number) comes again")
    let position = blocks.lastIndex { $0.index <= number / 64 }
    if let position, blocks[position].index == number / 64 {
      blocks[position].bits |= Self.bit(number)
    } else {
      blocks.insert((number / 64, Self.bit(number)), at: position.map { $0 + 1 } ?? 0)
    }
    highest = max(highest, number)
    if blocks.count > Self.blockLimit { start = (blocks.removeFirst().index + 1) * 64 }
    guard now >= slide.dueAt else { return }
    start = max(start, slide.start)
    blocks.removeAll { [start] in $0.index < start / 64 }
    slide = (highest - min(highest, Self.size - 1), now.advanced(by: Self.delay))
  }

  private static func bit(_ number: UInt64) -> UInt64 { 1 << (number % 64) }
}
