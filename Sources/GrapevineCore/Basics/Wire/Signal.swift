/// A field of a section that steers the protocol, and changes no state.
package enum Signal: Sendable, Hashable {
  /// The push is shared, and its receivers adopt this turn; see ``Collector``.
  case turn(UInt32)
  /// The member wants no shared pushes for this many milliseconds.
  case detached(milliseconds: UInt32)
  /// A part of a section that is larger than a packet.
  case piece(Piece)
  /// The end of the answer to a pull, with the number of packets in that answer.
  ///
  /// In a push, it is the receipt for a submission; see ``Upload``.
  case answer(SequenceNumber, packetCount: UInt8)
  /// The member's reserved entries after the version `base`; see ``Previews``.
  case preview(base: Version, entries: Range<Int>)
  /// The versions that the sender holds of further members; see ``Hint``.
  case hints(Range<Int>)
  /// The sender asks for the receiver's next hints; see ``HintRequests``.
  case wantsHints
  /// The sender of a hello is not with its cluster.
  case isolation(Isolation)

  /// The size of a section that holds only a turn.
  static let turnSectionSize: Int = Section.overhead + 4

  /// Writes the field, with its tag; content that is given as a range is taken from `source`.
  package func write(from source: [UInt8] = [], to bytes: inout [UInt8]) {
    let field: Int
    switch self {
    case .turn(let turn):
      field = Section.begin(tag: Section.Tag.turn, in: &bytes)
      bytes.appendFixed(UInt64(turn), size: 4)
    case .detached(let milliseconds):
      field = Section.begin(tag: Section.Tag.detached, in: &bytes)
      bytes.appendFixed(UInt64(milliseconds), size: 4)
    case .piece(let piece):
      field = Section.begin(
        tag: piece.isLong ? Section.Tag.longPiece : Section.Tag.piece,
        in: &bytes
      )
      bytes.appendFixed(piece.hash, size: 8)
      bytes.appendFixed(UInt64(piece.totalSize), size: piece.isLong ? 4 : 2)
      bytes.appendFixed(UInt64(piece.offset), size: piece.isLong ? 4 : 2)
      bytes += source[piece.content]
    case .answer(let sequence, let packetCount):
      field = Section.begin(tag: Section.Tag.answer, in: &bytes)
      bytes.appendFixed(UInt64(sequence), size: 4)
      bytes.append(packetCount)
    case .preview(let base, let entries):
      field = Section.begin(tag: Section.Tag.preview, in: &bytes)
      bytes.appendVarint(base)
      bytes += source[entries]
    case .hints(let content):
      field = Section.begin(tag: Section.Tag.hints, in: &bytes)
      bytes += source[content]
    case .wantsHints: field = Section.begin(tag: Section.Tag.wantsHints, in: &bytes)
    case .isolation(let isolation):
      field = Section.begin(tag: Section.Tag.isolation, in: &bytes)
      bytes.append(isolation.rawValue)
    }
    Section.end(field, in: &bytes)
  }

  /// Writes a section with this field, and with a pointer to `version` if that is given.
  package func writeSection(
    of key: MemberKey,
    pointingTo version: Version? = nil,
    from source: [UInt8] = [],
    to bytes: inout [UInt8]
  ) {
    let section = Section.begin(key, in: &bytes)
    if let version { Section.write(pointerTo: version, to: &bytes) }
    write(from: source, to: &bytes)
    Section.end(section, in: &bytes)
  }

  /// Writes the section of a push that carries only this field.
  ///
  /// A pointer to version 0 keeps the push from being rationed like a change of status.
  package func writePush(of key: MemberKey, from source: [UInt8] = [], to bytes: inout [UInt8]) {
    writeSection(of: key, pointingTo: 0, from: source, to: &bytes)
  }

  /// Reads the field whose tag is one of the signal tags.
  static func read(
    _ tag: UInt8,
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Signal {
    guard tag != Section.Tag.piece, tag != Section.Tag.longPiece else {
      return .piece(try Piece.read(bytes, &reader, isLong: tag == Section.Tag.longPiece))
    }
    guard tag != Section.Tag.preview else {
      let base = try reader.varint(bytes)
      let entries = reader.offset..<reader.end
      var last = base
      while !reader.isAtEnd { last = try EntryHeader.read(bytes, &reader, after: last).version }
      return .preview(base: base, entries: entries)
    }
    guard tag != Section.Tag.hints else {
      let content = reader.offset..<reader.end
      while !reader.isAtEnd { _ = try Hint.read(bytes, &reader) }
      return .hints(content)
    }
    guard tag != Section.Tag.wantsHints else { return .wantsHints }
    guard tag != Section.Tag.isolation else {
      return .isolation(Isolation(rawValue: try reader.byte(bytes)) ?? .searching)
    }
    let number = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    let signal: Signal =
      switch tag {
      case Section.Tag.turn: .turn(number)
      case Section.Tag.detached: .detached(milliseconds: number)
      default: .answer(number, packetCount: try reader.byte(bytes))
      }
    guard reader.isAtEnd else { throw .malformed }
    return signal
  }
}
