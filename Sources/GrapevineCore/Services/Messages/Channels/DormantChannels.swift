/// Remembers this node's position in broadcast channels that have long been idle, and in the
/// channels that have made room for others.
///
/// If the sender resumes or becomes reachable again, the position shows how many messages this node
/// has missed. A dormant channel needs no work in a round, and doesn't count as open.
package struct DormantChannels: Sendable {
  /// The part of an ``IncomingChannel`` that outlasts its messages.
  struct Bookmark: Sendable {
    let sender: MemberKey
    let generation: UInt64
    let position: ChannelPosition
    /// When the channel reached `position`.
    let reachedAt: Instant
    let hasDelivered: Bool
  }

  private var bookmarks: [ChannelID: Bookmark] = [:]
  /// The earlier half of the bookmarks, which is forgotten first.
  private var older: [ChannelID: Bookmark] = [:]
  private var sweepAt = Instant.zero

  /// The time between two searches for senders that this node has forgotten.
  package static var sweepPeriod: TimeAmount { .seconds(3_600) }

  var count: Int { bookmarks.count + older.count }

  /// Adds a bookmark, and keeps at most `limit`.
  mutating func insert(_ bookmark: Bookmark, as id: ChannelID, limit: Int) {
    if 2 * bookmarks.count >= limit { older = exchange(&bookmarks, with: [:]) }
    if count >= limit { older = [:] }
    bookmarks[id] = bookmark
  }

  mutating func remove(_ id: ChannelID) -> Bookmark? {
    bookmarks.removeValue(forKey: id) ?? older.removeValue(forKey: id)
  }

  /// Forgets the channels whose senders are neither members nor have a tombstone.
  mutating func expire(_ node: inout LocalNode) {
    guard node.clock >= sweepAt else { return }
    sweepAt = node.clock.advanced(by: Self.sweepPeriod)
    bookmarks = bookmarks.filter { node.remembers($0.value.sender) }
    older = older.filter { node.remembers($0.value.sender) }
    bookmarks.releaseSpareCapacity()
    older.releaseSpareCapacity()
  }
}

extension LocalNode {
  /// Returns whether an instance is a member or has a tombstone.
  func remembers(_ key: MemberKey) -> Bool { members.contains(key) || tombstones.find(key) != nil }
}
