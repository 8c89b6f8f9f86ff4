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
    /// The pieces so far, sorted by offset.
    ///
    /// They may overlap, because a push and a later pull cut a section differently.
    var pieces: [(offset: Int, bytes: [UInt8])] = []

    var prefixSize: Int {
      pieces.reduce(0) { $1.offset <= $0 ? max($0, $1.offset + $1.bytes.count) : $0 }
    }

    /// The section, or nil if a piece is missing.
    var whole: [UInt8]? {
      guard prefixSize == totalSize else { return nil }
      return pieces.reduce(into: []) { $0 += $1.bytes.dropFirst($0.count - $1.offset) }
    }
  }

  /// The incomplete sections, oldest first.
  private var partials: [Partial] = []

  /// The maximum number of incomplete sections; a further one replaces the oldest.
  package static let limit: Int = 64
  /// The maximum number of pieces for one section.
  package static let pieceLimit: Int = 128

  package init() {}

  package var count: Int { partials.count }

  /// Returns the number of leading bytes that have arrived of a piece's incomplete section.
  func prefixSize(of piece: Piece) -> Int {
    partials.last { $0.hash == piece.hash }?.prefixSize ?? 0
  }

  /// Stores a piece, and returns the section if it is now complete and intact.
  package mutating func add(_ piece: Piece, _ bytes: Span<UInt8>, now: Instant) -> [UInt8]? {
    let known = partials.lastIndex { $0.hash == piece.hash && $0.totalSize == piece.totalSize }
    var partial =
      known.map { partials.remove(at: $0) }
      ?? Partial(hash: piece.hash, totalSize: piece.totalSize, grownAt: now)
    let place = (piece.offset, piece.content.count)
    if !partial.pieces.contains(where: { ($0.offset, $0.bytes.count) == place }) {
      let index = partial.pieces.partitionPoint { $0.offset > piece.offset }
      partial.pieces.insert((piece.offset, copy(bytes, piece.content)), at: index)
      partial.grownAt = now
    }
    if let whole = partial.whole { return XXH64.hash(whole) == partial.hash ? whole : nil }
    let size = partial.pieces.reduce(0) { $0 + $1.bytes.count }
    guard partial.pieces.count < Self.pieceLimit, size < 2 * partial.totalSize else { return nil }
    if partials.count == Self.limit { partials.removeFirst() }
    partials.append(partial)
    return nil
  }

  /// Drops the sections whose last new piece arrived before `time`.
  package mutating func expire(before time: Instant) {
    if !partials.isEmpty { partials = partials.filter { $0.grownAt >= time } }
  }
}
