/// Wraps a ``ChannelRecord`` as the only section of a push.
package struct ChannelSection: Sendable, Hashable {
  /// The member that wrote the record; the sender in the packet header may only have forwarded it.
  package var origin: MemberKey
  package var record: ChannelRecord

  /// The size of a packet without its record, in bytes.
  static var overhead: Int {
    PacketHeader.size + PushHeader.size + Section.overhead + emptyState.count
  }

  /// A state field that changes nothing.
  ///
  /// It is included because a push without a state field is rate limited.
  private static let emptyState: [UInt8] = [Section.Tag.state, 5, 0, 0, 0, 0, 0, 0, 0]

  package init(origin: MemberKey, record: ChannelRecord) {
    self.origin = origin
    self.record = record
  }

  package func write(to bytes: inout [UInt8]) {
    let section = Section.begin(origin, in: &bytes)
    let field = Section.begin(tag: Section.Tag.channel, in: &bytes)
    record.write(to: &bytes)
    Section.end(field, in: &bytes)
    bytes += Self.emptyState
    Section.end(section, in: &bytes)
  }

  /// Returns whether a push begins with a channel section; `reader` must be past the push header.
  @inline(__always)
  package static func isPresent(_ bytes: Span<UInt8>, _ reader: WireReader) -> Bool {
    let start = reader.offset
    return reader.remaining > 11 && bytes[start + 11] == Section.Tag.channel
      && bytes[start + 8] | bytes[start + 9] | bytes[start + 10] != 0
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ start: WireReader
  ) throws(MalformedDatagram) -> ChannelSection {
    var reader = start
    let speaker = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    let size = try reader.fixed(bytes, size: 3)
    guard size == reader.remaining, try reader.byte(bytes) == Section.Tag.channel else {
      throw .malformed
    }
    let field = WireReader(try reader.skip(Int(try reader.fixed(bytes, size: 3))))
    // The fields after the record are validated as in any section, but otherwise ignored.
    try PushHeader.validate(bytes, start)
    return ChannelSection(origin: speaker, record: try ChannelRecord.read(bytes, field))
  }
}
