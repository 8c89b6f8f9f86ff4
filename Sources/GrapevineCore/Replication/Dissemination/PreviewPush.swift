/// Pushes this node's reserved entries ahead of its other writes; see ``Previews``.
struct PreviewPush: Sendable {
  private(set) var repeatsLeft: Int = 0
  /// The pieces of the older entries that don't fit in the packet, and their last version.
  private var overflow: (pieces: ArraySlice<[UInt8]>, version: Version) = ([], 0)
  /// When the next piece leaves.
  private(set) var dueAt: Instant = .never

  /// The number of times that a preview is repeated; nothing else repairs its loss.
  private static var repeatCount: Int { 3 }
  /// The time between two pieces, because a full link would drop most of a burst.
  private static var piecePause: TimeAmount { .milliseconds(50) }

  /// Pushes the reserved entries now, and again in the next intervals.
  mutating func start(_ trees: Trees, _ node: inout LocalNode) {
    repeatsLeft = Self.repeatCount
    push(treeCount: trees.network.treeCount(node), trees, &node)
  }

  mutating func runRound(_ trees: Trees, _ node: inout LocalNode) {
    guard repeatsLeft > 0 else { return }
    if overflow.pieces.isEmpty { repeatsLeft -= 1 }
    push(treeCount: 1, trees, &node)
  }

  mutating func pushPiece(_ node: inout LocalNode) {
    guard let piece = overflow.pieces.popFirst() else {
      return (overflow.pieces, dueAt) = ([], .never)
    }
    Trees.delegate(piece, &node)
    dueAt = node.clock.advanced(by: Self.piecePause)
  }

  private mutating func push(treeCount: Int, _ trees: Trees, _ node: inout LocalNode) {
    let all = node.reservedEntries
    var newest = all.suffix(Previews.entryLimit)
    let room = Collector.capacity(node) - Section.overhead - Section.pointerSize
    while newest.reduce(0, { $0 + $1.size(after: 0) }) > room { newest.removeFirst() }
    let older = all[..<newest.startIndex]
    queuePieces(of: older, trees, node)
    guard !newest.isEmpty else { return }
    let section = Self.section(newest, after: older.last?.version ?? 0, of: node.key)
    trees.start(section, count: treeCount, &node)
  }

  /// Cuts a large preview into pieces, which are worth their bytes only if some link is full.
  private mutating func queuePieces(
    of entries: ArraySlice<StoredEntry>,
    _ trees: Trees,
    _ node: borrowing LocalNode
  ) {
    guard let version = entries.last?.version, !trees.detached.isEmpty,
      entries.reduce(0, { $0 + $1.size(after: 0) }) <= Piece.entrySizeLimit
    else { return overflow.pieces = [] }
    guard version != overflow.version else { return }
    let section = Self.section(entries, after: 0, of: node.key)
    let pieces = Piece.cut(section, of: node.key, at: 0, size: Collector.capacity(node))
    overflow = (ArraySlice(repeatElement(pieces, count: 1 + Self.repeatCount).joined()), version)
    dueAt = min(dueAt, node.clock.advanced(by: Self.piecePause))
  }

  private static func section(
    _ entries: ArraySlice<StoredEntry>,
    after base: Version,
    of key: MemberKey
  ) -> [UInt8] {
    var (content, bytes, last): ([UInt8], [UInt8], Version) = ([], [], base)
    for entry in entries { entry.write(after: exchange(&last, with: entry.version), to: &content) }
    Signal.preview(base: base, entries: content.indices)
      .writePush(of: key, from: content, to: &bytes)
    return bytes
  }
}
