/// Pushes this node's reserved entries ahead of its other writes; see ``Previews``.
struct PreviewPush: Sendable {
  /// The reserved keys that this node has, so that a preview needn't read all its entries.
  private var reservedKeys: [String] = []
  /// The identity and the version up to which `reservedKeys` is complete.
  private var scanned: (key: MemberKey, version: Version) = (.lowest, 0)
  private(set) var repeatsLeft: Int = 0

  /// The number of times that a preview is repeated; nothing else repairs its loss.
  private static var repeatCount: Int { 3 }

  /// Pushes as many of the newest reserved entries as fit in a packet.
  mutating func start(_ trees: Trees, _ node: inout LocalNode) {
    repeatsLeft = Self.repeatCount
    push(treeCount: trees.network.treeCount(node.configuration), trees, &node)
  }

  mutating func runRound(_ trees: Trees, _ node: inout LocalNode) {
    guard repeatsLeft > 0 else { return }
    repeatsLeft -= 1
    push(treeCount: 1, trees, &node)
  }

  private mutating func push(treeCount: Int, _ trees: Trees, _ node: inout LocalNode) {
    var (entries, base): ([StoredEntry], Version) = (reservedEntries(node), 0)
    let room = Collector.capacity(node) - Section.overhead - Section.pointerSize
    while entries.count > Previews.entryLimit
      || entries.reduce(0, { $0 + $1.size(after: 0) }) > room
    {
      base = entries.removeFirst().version
    }
    guard !entries.isEmpty else { return }
    var (content, bytes, last): ([UInt8], [UInt8], Version) = ([], [], base)
    for entry in entries { entry.write(after: exchange(&last, with: entry.version), to: &content) }
    Signal.preview(base: base, entries: content.indices)
      .writePush(of: node.key, from: content, to: &bytes)
    trees.start(bytes, count: treeCount, &node)
  }

  /// Returns this node's reserved entries, oldest first.
  ///
  /// - Complexity: O(entries written since the last call).
  private mutating func reservedEntries(_ node: borrowing LocalNode) -> [StoredEntry] {
    let state = node.members.state(node.slot)
    state.forEach(after: scanned.key == node.key ? scanned.version : 0) { entry in
      if entry.isReserved, !reservedKeys.contains(entry.key) { reservedKeys.append(entry.key) }
      return true
    }
    let entries = reservedKeys.compactMap(state.find).sorted { $0.version < $1.version }
    (reservedKeys, scanned) = (entries.map(\.key), (node.key, state.version))
    return entries
  }
}
