/// Remembers this node's position in broadcast channels that have long been idle.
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
  private var sweepAt = Instant.zero

  /// The time between two searches for senders that this node has forgotten.
  package static var sweepPeriod: TimeAmount { .seconds(3_600) }

  var count: Int { bookmarks.count }

  /// Adds a bookmark, and first forgets all others if there are `limit` of them.
  mutating func insert(_ bookmark: Bookmark, as id: ChannelID, limit: Int) {
    if count >= limit { bookmarks = [:] }
    bookmarks[id] = bookmark
  }

  mutating func remove(_ id: ChannelID) -> Bookmark? { bookmarks.removeValue(forKey: id) }

  /// Forgets the channels whose senders are neither members nor have a tombstone.
  mutating func expire(_ node: inout LocalNode) {
    guard node.clock >= sweepAt else { return }
    sweepAt = node.clock.advanced(by: Self.sweepPeriod)
    bookmarks = bookmarks.filter { node.remembers($0.value.sender) }
    bookmarks.releaseSpareCapacity()
  }
}

extension LocalNode {
  /// Returns whether an instance is a member or has a tombstone.
  func remembers(_ key: MemberKey) -> Bool { members.contains(key) || tombstones.find(key) != nil }
}
