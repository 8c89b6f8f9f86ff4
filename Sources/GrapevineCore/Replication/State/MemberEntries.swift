/// The entries of a ``Member`` snapshot, decoded on demand.
///
/// The snapshot shares its storage with the node's state, so the cost of taking a snapshot doesn't
/// depend on the number of keys and tombstones. A later change to the state copies only the
/// affected pages.
struct MemberEntries: Sendable {
  private enum Content: Sendable {
    case shared(VersionedState)
    case decoded([Entry])
  }

  private let content: Content

  init(_ state: VersionedState) {
    content = .shared(state)
  }

  init(_ entries: [Entry]) {
    content = .decoded(entries)
  }

  /// The user's entries, including tombstones.
  var all: [Entry] { filtered { _ in true } }

  /// The user's entries that are not deleted.
  var live: [Entry] { filtered { !$0 } }

  var liveCount: Int {
    switch content {
    case .decoded(let entries): return entries.count { !$0.isDeleted }
    case .shared(let state):
      var count = 0
      state.forEach { entry in
        if !entry.isDeleted, !entry.isReserved { count += 1 }
        return true
      }
      return count
    }
  }

  /// The value of `key`, or nil if the key is unknown or deleted.
  subscript(key: String) -> [UInt8]? {
    switch content {
    case .decoded(let entries):
      return entries.first { !$0.isDeleted && $0.key.hasSameBytes(as: key) }?.value
    case .shared(let state):
      guard !key.utf8.starts(with: ReservedKeys.prefix.utf8) else { return nil }
      return state.find(key).flatMap { $0.isDeleted ? nil : $0.value }
    }
  }

  private func filtered(where isIncluded: (_ isDeleted: Bool) -> Bool) -> [Entry] {
    switch content {
    case .decoded(let entries): return entries.filter { isIncluded($0.isDeleted) }
    case .shared(let state):
      var entries: [Entry] = []
      state.forEach { entry in
        if isIncluded(entry.isDeleted), !entry.isReserved { entries.append(entry.entry) }
        return true
      }
      return entries
    }
  }
}

extension MemberEntries: Hashable {
  static func == (first: MemberEntries, second: MemberEntries) -> Bool { first.all == second.all }

  func hash(into hasher: inout Hasher) { hasher.combine(all) }
}

extension MemberEntries: Codable {
  init(from decoder: any Decoder) throws {
    self.init(try [Entry](from: decoder))
  }

  func encode(to encoder: any Encoder) throws {
    try all.encode(to: encoder)
  }
}
