/// Keeps the ring announcements and roles that have overtaken their member's earlier writes.
///
/// A replica grows in the order of versions, so a reserved entry waits behind the backlog of its
/// member. A *preview* is a push of only the reserved entries. Lock rings read it until the replica
/// has caught up; everything else reads only the replica.
package struct Previews: Sendable {
  private struct Preview {
    var entries: [StoredEntry]
    /// The replica's version when it last grew, and the time of that.
    var progress: (version: Version, at: Instant)

    var size: Int { entries.reduce(0) { $0 + $1.size + Previews.entryOverhead } }
  }

  private var previews: [MemberKey: Preview] = [:]
  package private(set) var size: Int = 0

  /// The maximum size of all previews, in bytes; further announcements arrive in their turn.
  package static let sizeLimit: Int = 1 << 20
  /// The maximum number of reserved entries of a member, with the changes of each ring.
  static var entryLimit: Int { ReservedKeys.count + ReservedKeys.ringLimit }
  private static var entryOverhead: Int { 128 }
  /// How long a preview outlasts the last progress of its replica.
  package static let stallLimit: TimeAmount = .seconds(60)

  /// Returns a member's newest known entry for a reserved key.
  func find(_ key: String, of record: MemberRecord) -> StoredEntry? {
    let previewed = previews[record.key]?.entries.first { $0.key == key }
    return previewed.flatMap { Self.isAhead($0, of: record.state) ? $0 : nil }
      ?? record.state.find(key)
  }

  /// Keeps the new entries of a validated preview, unless this node lacks those up to `base`.
  mutating func add(
    _ entries: Range<Int>,
    after base: Version,
    _ bytes: Span<UInt8>,
    of key: MemberKey,
    _ node: inout LocalNode
  ) {
    guard key != node.key, let slot = node.members.slot(of: key) else { return }
    let state = node.members.state(slot)
    let old = previews[key] ?? Preview(entries: [], progress: (state.version, node.clock))
    let known = max(state.version, old.entries.last?.version ?? 0)
    guard base <= known else { return }
    var (new, reader, last) = (old, WireReader(entries), base)
    while !reader.isAtEnd, let header = try? EntryHeader.read(bytes, &reader, after: last) {
      last = header.version
      guard last > known else { continue }
      let name = String(decoding: copy(bytes, header.key), as: UTF8.self)
      let value = copy(bytes, header.value)
      let entry = StoredEntry(key: name, value: value, version: last, isDeleted: header.isDeleted)
      new.entries.removeAll { $0.key == name }
      new.entries.append(entry)
      guard entry.isReserved, new.entries.count <= Self.entryLimit else { return }
    }
    guard last > known, size - old.size + new.size <= Self.sizeLimit else { return }
    (previews[key], size) = (new, size - old.size + new.size)
    node.emit(.peerChanged(node.members.id(inSlot: slot)))
  }

  /// Drops the entries that replicas have reached, and the previews of replicas that don't grow.
  mutating func expire(_ node: inout LocalNode) {
    guard !previews.isEmpty else { return }
    let current = exchange(&previews, with: [:]).sorted { $0.key < $1.key }
    size = 0
    for (key, var preview) in current {
      guard let slot = node.members.slot(of: key) else { continue }
      let state = node.members.state(slot)
      preview.entries.removeAll { !Self.isAhead($0, of: state) }
      if state.version > preview.progress.version { preview.progress = (state.version, node.clock) }
      guard !preview.entries.isEmpty else { continue }
      if node.clock.since(preview.progress.at) < Self.stallLimit {
        (previews[key], size) = (preview, size + preview.size)
      } else {
        node.emit(.peerChanged(node.members.id(inSlot: slot)))
      }
    }
  }

  private static func isAhead(_ entry: StoredEntry, of state: VersionedState) -> Bool {
    // A replica that isn't whole may have skipped the entry, because a later one replaces it.
    entry.version > state.version
      || !state.isWhole && entry.version > max(state.compacted, state.find(entry.key)?.version ?? 0)
  }
}
