import GrapevineHashing

/// Joins the pieces of sections that are larger than a packet.
package struct PieceAssembly: Sendable {
  /// The leading bytes that have arrived of a member's section.
  struct Prefix: Sendable {
    let key: MemberKey
    /// The replica's version when they arrived.
    let base: Version
    let offset: Int

    /// Returns whether the replica still waits for the section.
    func isCurrent(_ node: borrowing LocalNode) -> Bool {
      node.members.slot(of: key).map { node.members.state($0).version } == base
    }
  }

  private struct Partial {
    let hash: UInt64
    let totalSize: Int
    var grownAt: Instant
    var prefix: [UInt8] = []
    /// The pieces that don't join the prefix yet, sorted by offset.
    ///
    /// They may overlap, because a push and a later pull cut a section differently.
    var pieces: [(offset: Int, bytes: [UInt8])] = []
  }

  /// The incomplete sections, oldest first.
  private var partials: [Partial] = []

  /// The maximum number of incomplete sections; a further one replaces the oldest.
  package static let limit: Int = 64
  /// The maximum number of pieces of one section that wait for an earlier one.
  package static let pieceLimit: Int = 128

  package init() {}

  package var count: Int { partials.count }
  /// The bytes that have arrived in order.
  var size: Int { partials.reduce(0) { $0 + $1.prefix.count } }

  /// Returns the number of leading bytes that have arrived of a piece's incomplete section.
  func prefixSize(of piece: Piece) -> Int {
    partials.last { $0.hash == piece.hash }?.prefix.count ?? 0
  }

  /// Stores a piece, and returns the section if it is now complete and intact.
  package mutating func add(_ piece: Piece, _ bytes: Span<UInt8>, now: Instant) -> [UInt8]? {
    let known = partials.lastIndex { $0.hash == piece.hash && $0.totalSize == piece.totalSize }
    var partial =
      known.map { partials.remove(at: $0) }
      ?? Partial(hash: piece.hash, totalSize: piece.totalSize, grownAt: now)
    let place = (piece.offset, piece.content.count)
    if piece.offset + piece.content.count > partial.prefix.count,
      !partial.pieces.contains(where: { ($0.offset, $0.bytes.count) == place })
    {
      let index = partial.pieces.partitionPoint { $0.offset > piece.offset }
      partial.pieces.insert((piece.offset, copy(bytes, piece.content)), at: index)
      partial.grownAt = now
    }
    while let (offset, bytes) = partial.pieces.first, offset <= partial.prefix.count {
      partial.prefix += bytes.dropFirst(partial.prefix.count - offset)
      partial.pieces.removeFirst()
    }
    guard partial.prefix.count < partial.totalSize else {
      return XXH64.hash(partial.prefix) == partial.hash ? partial.prefix : nil
    }
    let size = partial.pieces.reduce(0) { $0 + $1.bytes.count }
    guard partial.pieces.count < Self.pieceLimit, size < 2 * min(partial.totalSize, 1 << 20)
    else { return nil }
    if partials.count == Self.limit { partials.removeFirst() }
    partials.append(partial)
    return nil
  }

  /// Drops the sections whose last new piece arrived before `time`.
  package mutating func expire(before time: Instant) {
    if !partials.isEmpty { partials = partials.filter { $0.grownAt >= time } }
  }
}
