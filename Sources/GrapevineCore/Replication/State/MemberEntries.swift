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
  /// The time since the member went down or left, which ends its keys' times to live.
  var absence: TimeAmount = .zero

  init(_ state: VersionedState, absence: TimeAmount) {
    (content, self.absence) = (.shared(state), absence)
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
        if !entry.isDeleted, isShown(entry) { count += 1 }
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
      return state.find(key).flatMap { !$0.isDeleted && isShown($0) ? $0.value : nil }
    }
  }

  private func isShown(_ entry: StoredEntry) -> Bool {
    !entry.isReserved && !entry.hasEnded(after: absence)
  }

  private func filtered(where isIncluded: (_ isDeleted: Bool) -> Bool) -> [Entry] {
    switch content {
    case .decoded(let entries): return entries.filter { isIncluded($0.isDeleted) }
    case .shared(let state):
      var entries: [Entry] = []
      state.forEach { entry in
        if isIncluded(entry.isDeleted), isShown(entry) { entries.append(entry.entry) }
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
