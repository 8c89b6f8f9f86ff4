/// Keeps a member's state as it was when a peer began to fetch it in several answers.
///
/// Entries travel in the order of their versions, and each overwrite moves a key to the end. A peer
/// that followed the current state might never get there, nor finish a large entry.
package struct Transfers: Sendable {
  private struct Transfer {
    let peer: MemberKey
    let key: MemberKey
    let state: VersionedState
    let usedAt: Instant
  }

  /// The transfers, least recently used first.
  private var transfers: [Transfer] = []

  /// The maximum number of transfers; a further one replaces the oldest.
  package static var limit: Int { 64 }

  var count: Int { transfers.count }
  /// The memory that the kept states would use if they shared none with the current ones.
  var size: Int { transfers.reduce(0) { $0 + $1.state.footprint } }

  /// Returns the state from which a peer's section continues, if the peer has begun to fetch it.
  func state(for section: PendingSection, of peer: MemberKey, _ members: MemberTable)
    -> VersionedState?
  {
    guard let kept = transfers.last(where: { $0.peer == peer && $0.key == section.key })?.state,
      kept.continues(section.replica), let slot = members.slot(of: section.key),
      kept.isWorthFinishing(before: members.state(slot))
    else { return nil }
    return kept
  }

  mutating func keep(_ record: MemberRecord, for peer: MemberKey, _ node: borrowing LocalNode) {
    transfers.removeAll { $0.peer == peer && $0.key == record.key }
    transfers.append(Transfer(peer: peer, key: record.key, state: record.state, usedAt: node.clock))
    let sizeLimit = node.configuration.remoteStateLimit
    while count > Self.limit || count > 1 && size > sizeLimit { transfers.removeFirst() }
  }

  /// Forgets the peers that haven't pulled since `time`.
  mutating func expire(before time: Instant) {
    if transfers.capacity > 0 { transfers = transfers.filter { $0.usedAt >= time } }
  }
}

extension VersionedState {
  /// Returns whether a transfer of this state should go on, although a later state exists.
  ///
  /// A state can shrink by half only a few times in a row, so some transfer always finishes.
  func isWorthFinishing(before later: VersionedState) -> Bool {
    log.usedSize <= 2 * later.log.usedSize
  }
}
