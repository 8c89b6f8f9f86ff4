/// Fills the bodies of packets with sections, and cuts an entry that fits in no packet into pieces.
struct SectionPacker {
  private(set) var packets: [[UInt8]] = []
  /// The room for sections in a packet, in bytes.
  private let size: Int
  /// The number of packets after which no further one is begun.
  private let packetLimit: Int
  /// The number of packets that the pieces of an entry may fill, together with earlier packets.
  private let pieceLimit: Int

  init(size: Int, packetLimit: Int, pieceLimit: Int) {
    self.size = size
    self.packetLimit = packetLimit
    self.pieceLimit = pieceLimit
  }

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
    packet.reserveCapacity(128)
    let outcome = write(to: &packet, size: size)
    if !packet.isEmpty { packets.append(packet) }
    return outcome == .bufferFull ? addPieces(&pending, of: record, now: now) : outcome
  }

  /// Adds as many of this node's changes as fit, and returns the version that they reach.
  mutating func addOwnChanges(since base: Version, _ node: borrowing LocalNode)
    -> (outcome: SectionOutcome, version: Version)
  {
    let record = node.members[node.slot]
    let replica = Progress(version: base, compacted: record.state.compacted)
    var pending = PendingSection(key: node.key, replica: replica)
    var outcome = SectionOutcome.partial
    while outcome == .partial { outcome = add(&pending, of: record, share: size, now: node.clock) }
    return (outcome, pending.replica.version)
  }

  private mutating func addPieces(
    _ pending: inout PendingSection,
    of record: MemberRecord,
    now: Instant
  ) -> SectionOutcome {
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
