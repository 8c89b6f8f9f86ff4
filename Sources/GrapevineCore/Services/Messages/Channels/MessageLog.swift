/// Stores a channel's recent messages, and exposes them as one length-prefixed byte stream.
struct MessageLog: Sendable {
  private struct Item {
    let offset: UInt64
    let time: Instant
    /// The two parts of the message.
    var parts: (head: [UInt8], body: [UInt8])

    var length: Int { parts.head.count + parts.body.count }
    var end: UInt64 { offset + UInt64(MessageLog.lengthSize + length) }
  }

  /// The position of the oldest retained message.
  private(set) var first = ChannelPosition()
  private(set) var end = ChannelPosition()
  /// The memory that the messages use, in bytes.
  private(set) var size = 0
  private var items: [Item] = []
  /// The index of the first item that hasn't been dropped.
  private var head = 0
  /// A sample of the dropped messages, each with its time and the number of messages up to that
  /// point.
  ///
  /// The last entry is always the most recently dropped message.
  private var dropSamples: [(time: Instant, count: UInt64)] = []

  static var lengthSize: Int { 3 }
  /// The memory that a message uses in addition to its payload, in bytes.
  static var overhead: Int { 80 }
  private static var dropSampleLimit: Int { 32 }

  var count: Int { items.count - head }
  /// The time of the newest message that was dropped or skipped.
  var lastDroppedTime: Instant { dropSamples.last?.time ?? .zero }

  mutating func append(_ bytes: [UInt8], after head: [UInt8] = [], at time: Instant) {
    let item = Item(offset: end.offset, time: time, parts: (head, bytes))
    items.append(item)
    end = ChannelPosition(offset: item.end, count: end.count + 1)
    size += item.length + Self.overhead
  }

  /// Drops the oldest message if it ends at or before `offset` and is no newer than `time`.
  ///
  /// Returns whether a message was dropped.
  mutating func dropFirst(upTo offset: UInt64 = .max, until time: Instant = .never) -> Bool {
    guard count > 0, items[head].end <= offset, items[head].time <= time else { return false }
    first = ChannelPosition(offset: items[head].end, count: first.count + 1)
    size -= items[head].length + Self.overhead
    recordDrop(items[head].time)
    items[head].parts = ([], [])
    head += 1
    if 2 * head >= items.count { (items, head) = (Array(items[head...]), 0) }
    return true
  }

  mutating func drop(upTo offset: UInt64 = .max, until time: Instant = .never) {
    while dropFirst(upTo: offset, until: time) {}
  }

  /// Drops all messages, and continues at a later position.
  mutating func skip(to position: ChannelPosition, at time: Instant) {
    drop()
    (first, end) = (position, position)
    recordDrop(time)
  }

  /// Appends the bytes in `range`, which must lie between ``first`` and ``end``.
  func write(_ range: Range<UInt64>, to bytes: inout [UInt8]) {
    bytes.reserveCapacity(bytes.count + range.count)
    let start = items[head...].partitionPoint { $0.end > range.lowerBound }
    for item in items[start...] {
      guard item.offset < range.upperBound else { break }
      let part = range.clamped(to: item.offset..<item.end)
      let (lower, upper) = (Int(part.lowerBound - item.offset), Int(part.upperBound - item.offset))
      for index in (lower..<upper).clamped(to: 0..<Self.lengthSize) {
        bytes.append(UInt8(truncatingIfNeeded: item.length >> (8 * index)))
      }
      func append(_ part: [UInt8], at start: Int) {
        bytes += part[(lower - start..<upper - start).clamped(to: part.indices)]
      }
      append(item.parts.head, at: Self.lengthSize)
      append(item.parts.body, at: Self.lengthSize + item.parts.head.count)
    }
  }

  /// Returns the number and the size of the retained messages that end after `offset`.
  func amount(after offset: UInt64) -> Unread {
    let index = items[head...].partitionPoint { $0.end > offset }
    guard index < items.count else { return Unread() }
    return Unread(count: items.count - index, size: Int(end.offset - items[index].offset))
  }

  /// Returns the position of the first retained message that is no older than `time`.
  ///
  /// `missed` is an upper bound on the number of such messages that were already dropped.
  func firstPosition(since time: Instant) -> (position: ChannelPosition, missed: UInt64) {
    let index = items[head...].partitionPoint { $0.time >= time }
    let offset = index < items.count ? items[index].offset : end.offset
    let earlier = dropSamples.last { $0.time < time }?.count ?? 0
    return (
      ChannelPosition(offset: offset, count: first.count + UInt64(index - head)),
      first.count - min(earlier, first.count)
    )
  }

  /// Records a drop, keeping about one sample per second and thinning out older samples.
  private mutating func recordDrop(_ time: Instant) {
    if dropSamples.count > 1, time.since(dropSamples[dropSamples.count - 2].time) < .seconds(1) {
      dropSamples.removeLast()
    } else if dropSamples.count == Self.dropSampleLimit {
      dropSamples = stride(from: 1, to: dropSamples.count, by: 2).map { dropSamples[$0] }
    }
    dropSamples.append((time, first.count))
  }
}
