/// One sender's ordered messages on one topic, addressed to all members or to a single one.
struct Channel: Sendable {
  var header: ChannelHeader
  var log = MessageLog()

  /// Returns the first segment of `range` as a record of at most `size` bytes, and the offset at
  /// which the segment ends.
  func segment(of range: Range<UInt64>, size: Int) -> (record: ChannelRecord, end: UInt64) {
    let part = range.prefix(size - header.segmentOverhead)
    return (.segment(header, offset: part.lowerBound, log.bytes(in: part)), part.upperBound)
  }
}
