/// One sender's messages on one topic, to all members or to one.
struct Channel: Sendable {
  var header: ChannelHeader
  var log = MessageLog()

  /// The start of `range` as a record of at most `size` bytes, and where that ends.
  func segment(of range: Range<UInt64>, size: Int) -> (record: ChannelRecord, end: UInt64) {
    let part = range.prefix(size - header.segmentOverhead)
    return (.segment(header, offset: part.lowerBound, log.bytes(in: part)), part.upperBound)
  }
}
