/// Fills the bodies of packets with sections, and cuts an entry that fits in no packet into pieces.
struct SectionPacker {
  private(set) var packets: [[UInt8]] = []
  /// The room for sections in a packet, in bytes.
  private let size: Int
  /// The number of packets after which no further one is begun.
  private let packetLimit: Int
  /// The number of packets that the pieces of an entry may fill, together with earlier packets.
  private let pieceLimit: Int

  init(size: Int, packetLimit: Int, pieceLimit: Int = 0) {
    self.size = size
    self.packetLimit = packetLimit
    self.pieceLimit = pieceLimit
  }

  var capacity: Int { size * packetLimit }
  /// Whether the pieces of an entry have gone beyond the limit on packets.
  var isOverfull: Bool { packets.count > packetLimit }

  /// Adds one section with at least one entry and about `share` bytes, and advances `pending`.
  mutating func add(
    _ pending: inout PendingSection,
    of record: MemberRecord,
    share: Int,
    now: Instant
  ) -> SectionOutcome {
    func write(to bytes: inout [UInt8], size: Int) -> SectionOutcome {
      record.write(&pending, to: &bytes, limit: size, share: share, entryLimit: .max, now: now)
    }
    if !packets.isEmpty {
      let outcome = write(to: &packets[packets.count - 1], size: size)
      guard outcome == .bufferFull else { return outcome }
    }
    guard packets.count < packetLimit else { return .bufferFull }
    var packet: [UInt8] = []
    packet.reserveCapacity(packets.isEmpty ? 128 : size)
    let outcome = write(to: &packet, size: size)
    if !packet.isEmpty { packets.append(packet) }
    return outcome == .bufferFull ? addPieces(&pending, of: record, now: now) : outcome
  }

  /// Adds as many of a member's changes as fit, and returns the version that they reach.
  mutating func addChanges(of record: MemberRecord, since base: Version, now: Instant)
    -> (outcome: SectionOutcome, version: Version)
  {
    let replica = Progress(version: base, compacted: record.state.compacted)
    var pending = PendingSection(key: record.key, replica: replica)
    var outcome = SectionOutcome.partial
    while outcome == .partial { outcome = add(&pending, of: record, share: size, now: now) }
    return (outcome, pending.replica.version)
  }

  /// Spreads the validated sections of a larger packet over packets of `size` bytes.
  static func repack(_ sections: [UInt8], size: Int) -> [[UInt8]] {
    var (reader, packets): (WireReader, [[UInt8]]) = (WireReader(sections.indices), [])
    while !reader.isAtEnd, case let start = reader.offset,
      let section = try? Section.readValidated(sections.span, &reader)
    {
      let (bytes, version) = (Array(sections[start..<reader.offset]), section.state?.end ?? 0)
      if let last = packets.indices.last, packets[last].count + bytes.count <= size {
        packets[last] += bytes
      } else if bytes.count <= size {
        packets.append(bytes)
      } else if case .piece(let piece) = section.signal {
        packets += piece.cut(from: sections, of: section.key, at: version, size: size)
      } else {
        packets += Piece.cut(bytes, of: section.key, at: version, size: size)
      }
    }
    return packets
  }

  private mutating func addPieces(
    _ pending: inout PendingSection,
    of record: MemberRecord,
    now: Instant
  ) -> SectionOutcome {
    guard pieceLimit > 0 else { return .needsStream }
    var (rest, section): (PendingSection, [UInt8]) = (pending, [])
    let outcome = record.write(
      &rest,
      to: &section,
      limit: .max,
      share: 0,
      entryLimit: Piece.entrySizeLimit,
      now: now
    )
    guard outcome != .needsStream else { return outcome }
    let pieces = Piece.cut(section, of: record.key, at: record.state.version, size: size)
    guard pieces.count <= pieceLimit else { return .needsStream }
    guard packets.count + pieces.count <= pieceLimit else { return .bufferFull }
    packets += pieces
    pending = rest
    return outcome
  }
}
