/// One sender's ordered messages on one topic, addressed to all members or to a single one.
struct Channel: Sendable {
  var header: ChannelHeader
  var log = MessageLog()
  var calls: CallQueue = CallQueue()

  var messageCount: Int { log.count + calls.count }
  /// The memory that the messages use, in bytes.
  var size: Int { log.size + calls.size }
  /// The number of messages that the channel no longer holds.
  var releasedCount: UInt64 { log.first.count + calls.skippedCount }

  /// Returns the first segment of `range` as a record of at most `size` bytes, and the offset at
  /// which the segment ends.
  func segment(of range: Range<UInt64>, size: Int, now: Instant)
    -> (record: ChannelRecord, end: UInt64)
  {
    var bytes: [UInt8] = []
    let end = writeContent(of: range, size: size, to: &bytes, now: now)
    return (.segment(header, offset: range.lowerBound, bytes[...]), end)
  }

  /// Appends the content of that segment to `bytes`, and returns the offset at which it ends.
  func writeContent(of range: Range<UInt64>, size: Int, to bytes: inout [UInt8], now: Instant)
    -> UInt64
  {
    let (part, count) = (range.prefix(size - header.segmentOverhead), bytes.count)
    log.write(part, to: &bytes)
    calls.stamp(part, in: &bytes, now: now)
    return range.lowerBound + UInt64(bytes.count - count)
  }

  /// Returns the parts of `gaps` that could no longer be in a push tree at the time of a poll.
  ///
  /// A poll overtakes the tree if it was sent while the round trip was unknown or underestimated.
  func overdue(_ gaps: [Range<UInt64>], at poll: Instant, _ paths: borrowing Paths) -> [Range<
    UInt64
  >] {
    guard header.isBroadcast, !gaps.isEmpty else { return gaps }
    let end = log.firstPosition(since: poll - paths.treeTime).position.offset
    return gaps.map { $0.clamped(to: 0..<end) }.filter { !$0.isEmpty }
  }
}
