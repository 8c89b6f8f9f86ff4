/// The random number that identifies a channel on all nodes.
package typealias ChannelID = UInt64

/// Describes a channel on the wire: its ID, sender and topic, and whether it is a broadcast.
package struct ChannelHeader: Sendable, Hashable {
  package var id: ChannelID
  /// Whether the channel goes to all members rather than to one.
  package var isBroadcast: Bool
  package var sender: MemberID
  package var topic: String

  package init(id: ChannelID, isBroadcast: Bool, sender: MemberID, topic: String) {
    self.id = id
    self.isBroadcast = isBroadcast
    self.sender = sender
    self.topic = topic
  }

  /// The maximum size of a segment without its content, in bytes.
  var segmentOverhead: Int { 32 + sender.name.utf8.count + topic.utf8.count }
}

/// A message boundary in a channel, given as the number of bytes and messages before it.
package struct ChannelPosition: Sendable, Hashable {
  package var offset: UInt64
  package var count: UInt64

  package init(offset: UInt64 = 0, count: UInt64 = 0) {
    self.offset = offset
    self.count = count
  }
}

/// A unit of the channel protocol: data, or a control record that tracks its delivery.
package enum ChannelRecord: Sendable, Hashable {
  /// A range of the channel's bytes.
  case segment(ChannelHeader, offset: UInt64, ArraySlice<UInt8>)
  /// Requests a receipt for the bytes before `end`.
  ///
  /// `first` is the oldest position that the polling node still stores.
  case poll(ChannelHeader, clock: Instant, first: ChannelPosition, end: UInt64)
  /// Acknowledges all bytes before `offset`, and lists the missing ranges in `gaps`.
  ///
  /// `clock` echoes the poll's clock, or is zero if the receipt doesn't answer a poll.
  case receipt(ChannelID, clock: Instant, offset: UInt64, gaps: [Range<UInt64>])
  /// Asks where to start reading.
  ///
  /// `since` is the time when the requester joined, converted to the polling node's clock.
  case startRequest(ChannelID, since: Instant)
  /// Answers `startRequest` with a position, and the number of messages that the requester missed.
  case start(ChannelID, ChannelPosition, missed: UInt64)

  static var gapLimit: Int { 16 }
  /// The limit for offsets and counts, low enough that adding two of them can't overflow.
  private static var numberLimit: Int { 1 << 62 }

  var channel: ChannelID {
    switch self {
    case .segment(let header, _, _), .poll(let header, _, _, _): header.id
    case .receipt(let id, _, _, _), .startRequest(let id, _), .start(let id, _, _): id
    }
  }

  var header: ChannelHeader? {
    switch self {
    case .segment(let header, _, _), .poll(let header, _, _, _): header
    case .receipt, .startRequest, .start: nil
    }
  }
}

// MARK: Writing

extension ChannelRecord {
  package func write(to bytes: inout [UInt8]) {
    switch self {
    case .segment(_, let offset, let content):
      write(kind: 1, [offset], to: &bytes)
      bytes += content
    case .poll(_, let clock, let first, let end):
      write(kind: 2, [clock.nanoseconds, first.offset, first.count, end], to: &bytes)
    case .receipt(_, let clock, let offset, let gaps):
      let bounds = gaps.flatMap { [$0.lowerBound, $0.upperBound] }
      write(kind: 3, [clock.nanoseconds, offset] + bounds, to: &bytes)
    case .startRequest(_, let since):
      write(kind: 4, [since.nanoseconds], to: &bytes)
    case .start(_, let position, let missed):
      write(kind: 5, [position.offset, position.count, missed], to: &bytes)
    }
  }

  private func write(kind: UInt8, _ numbers: [UInt64], to bytes: inout [UInt8]) {
    bytes.append(kind)
    bytes.appendFixed(channel, size: 8)
    if let header {
      bytes.append(header.isBroadcast ? 1 : 0)
      bytes.append(UInt8(header.sender.name.utf8.count))
      bytes += header.sender.name.utf8
      bytes.appendVarint(header.sender.generation)
      bytes.append(UInt8(header.topic.utf8.count))
      bytes += header.topic.utf8
    }
    for number in numbers { bytes.appendVarint(number) }
  }
}

// MARK: Reading

extension ChannelRecord {
  /// Reads a record that extends to the end of the reader.
  ///
  /// A segment shares the memory of `storage`, if that is the array behind `bytes`.
  package static func read(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    sharing storage: [UInt8]? = nil
  ) throws(MalformedDatagram) -> ChannelRecord {
    var reader = start
    let kind = try reader.byte(bytes)
    let id = try reader.fixed(bytes, size: 8)
    let record: ChannelRecord
    switch kind {
    case 1:
      let header = try readHeader(id, bytes, &reader)
      let offset = try readNumber(bytes, &reader)
      guard !reader.isAtEnd, offset <= numberLimit - reader.remaining else { throw .malformed }
      let content = try reader.skip(reader.remaining)
      record = .segment(header, offset: offset, storage?[content] ?? copy(bytes, content)[...])
    case 2:
      record = try .poll(
        readHeader(id, bytes, &reader),
        clock: Instant(nanoseconds: reader.varint(bytes)),
        first: readPosition(bytes, &reader),
        end: readNumber(bytes, &reader)
      )
    case 3:
      let clock = Instant(nanoseconds: try reader.varint(bytes))
      let offset = try readNumber(bytes, &reader)
      var gaps: [Range<UInt64>] = []
      while !reader.isAtEnd, gaps.count < gapLimit {
        let (lower, upper) = try (readNumber(bytes, &reader), readNumber(bytes, &reader))
        guard gaps.last?.upperBound ?? offset <= lower, lower < upper else { throw .malformed }
        gaps.append(lower..<upper)
      }
      record = .receipt(id, clock: clock, offset: offset, gaps: gaps)
    case 4: record = .startRequest(id, since: Instant(nanoseconds: try reader.varint(bytes)))
    case 5:
      record = try .start(id, readPosition(bytes, &reader), missed: readNumber(bytes, &reader))
    default: throw .unknownKind
    }
    guard reader.isAtEnd else { throw .malformed }
    return record
  }

  private static func readHeader(
    _ id: ChannelID,
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> ChannelHeader {
    try ChannelHeader(
      id: id,
      isBroadcast: reader.count(bytes, limit: 1) == 1,
      sender: MemberID(
        name: readText(bytes, &reader, limit: Section.nameSizeLimit),
        generation: reader.varint(bytes)
      ),
      topic: readText(bytes, &reader, limit: ClusterMessage.topicSizeLimit)
    )
  }

  private static func readText(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    limit: Int
  ) throws(MalformedDatagram) -> String {
    let range = try reader.skip(Int(try reader.byte(bytes)))
    guard 1...limit ~= range.count else { throw .malformed }
    guard isUTF8(bytes, range) else { throw .notUTF8 }
    return String(decoding: copy(bytes, range), as: UTF8.self)
  }

  private static func readPosition(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> ChannelPosition {
    let offset = try readNumber(bytes, &reader)
    let count = try reader.count(bytes, limit: Int(offset))
    return ChannelPosition(offset: offset, count: UInt64(count))
  }

  private static func readNumber(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> UInt64 {
    UInt64(try reader.count(bytes, limit: numberLimit))
  }
}
