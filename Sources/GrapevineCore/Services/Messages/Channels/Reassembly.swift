/// Reassembles a channel's segments into messages, regardless of their arrival order.
struct Reassembly: Sendable {
  private struct Segment {
    let offset: UInt64
    let bytes: ArraySlice<UInt8>
    let arrivedAt: Instant

    var end: UInt64 { offset + UInt64(bytes.count) }
  }

  /// The offset of the first byte that hasn't been consumed.
  private(set) var offset: UInt64 = 0
  /// The buffered segments, which are sorted by offset and may overlap.
  private var segments: [Segment] = []
  private var bufferedSize = 0
  /// The number of bytes of the current message's length prefix that have been read.
  private var lengthBytesRead = 0
  private var length = 0
  private var content: [UInt8] = []
  /// When the first byte of the latest message arrived.
  private(set) var startedAt: Instant = .zero

  /// The number of windows that a receiver buffers while a lost packet is being repaired.
  static var windowCount: Int { 4 }
  private static var segmentLimit: Int { 1_024 }

  /// The memory that this buffer will use once the current message is complete, in bytes.
  var size: Int { bufferedSize + segments.count * MessageLog.overhead + length }

  /// Buffers a segment, dropping the highest-offset segments if the buffer exceeds `limit` bytes.
  mutating func add(_ bytes: ArraySlice<UInt8>, at start: UInt64, limit: Int, now: Instant) {
    let segment = Segment(offset: start, bytes: bytes, arrivedAt: now)
    let index = segments.partitionPoint { $0.offset > start }
    guard segment.end > offset, index == 0 || segments[index - 1].end < segment.end else { return }
    segments.insert(segment, at: index)
    bufferedSize += bytes.count
    while bufferedSize > limit || segments.count > Self.segmentLimit {
      bufferedSize -= segments.removeLast().bytes.count
    }
  }

  /// Returns the next complete message, or throws if its length exceeds `limit`.
  mutating func next(limit: Int) throws(MalformedDatagram) -> [UInt8]? {
    while let segment = segments.first, segment.offset <= offset {
      guard segment.end > offset else {
        bufferedSize -= segments.removeFirst().bytes.count
        continue
      }
      if lengthBytesRead == 0 { startedAt = segment.arrivedAt }
      var rest = segment.bytes.dropFirst(Int(offset - segment.offset))
      while lengthBytesRead < MessageLog.lengthSize, let byte = rest.popFirst() {
        length |= Int(byte) << (8 * lengthBytesRead)
        lengthBytesRead += 1
        offset += 1
      }
      guard length <= limit else { throw .malformed }
      let part = rest.prefix(length - content.count)
      // Reserve the full size, since incremental growth would copy a large message several times.
      if !part.isEmpty { content.reserveCapacity(length) }
      content += part
      offset += UInt64(part.count)
      guard lengthBytesRead == MessageLog.lengthSize, content.count == length else { continue }
      defer { reset(to: offset) }
      return content
    }
    return nil
  }

  /// Discards the incomplete message, and expects the next one at `start`.
  mutating func reset(to start: UInt64) {
    (offset, lengthBytesRead, length, content) = (start, 0, 0, [])
  }

  mutating func dropSegments() {
    (segments, bufferedSize) = ([], 0)
  }

  /// Returns the first few missing ranges before `end`.
  func gaps(before end: UInt64) -> [Range<UInt64>] {
    var gaps: [Range<UInt64>] = []
    var reached = offset
    for segment in segments where segment.offset < end {
      if reached < segment.offset { gaps.append(reached..<segment.offset) }
      reached = max(reached, segment.end)
    }
    if reached < end { gaps.append(reached..<end) }
    return Array(gaps.prefix(ChannelRecord.gapLimit))
  }
}
