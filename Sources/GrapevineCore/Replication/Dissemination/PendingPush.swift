/// The updates that are queued for the next push.
package struct PendingPush: Sendable {
  /// Members whose status has changed.
  package var statuses: [MemberKey] = []
  /// The members in `statuses` whose liveness connection to this node has ended.
  var exits: [(key: MemberKey, isChecked: Bool)] = []
  /// New members that other nodes may not know yet.
  package var newMembers: [MemberKey] = []
  var dueAt = Instant.never
  /// Whether some updates were dropped from the queue, and are left to heartbeats.
  package var isIncomplete = false

  /// The maximum number of queued status changes, and of queued new members.
  ///
  /// This is more than the packets of one interval can carry.
  package static let limit = 1_024

  package init() {}

  var isEmpty: Bool { statuses.isEmpty && newMembers.isEmpty }

  /// The members with queued updates.
  var members: [MemberKey] {
    var keys: [MemberKey] = []
    for key in statuses + newMembers where !keys.contains(key) { keys.append(key) }
    return keys
  }

  mutating func removeStatuses(except own: MemberKey) {
    statuses.removeAll { $0 != own }
    exits = []
  }

  package mutating func add(status key: MemberKey) {
    guard !statuses.contains(key) else { return }
    guard statuses.count < Self.limit else { return isIncomplete = true }
    statuses.append(key)
  }

  /// Puts this node's own status at the front of the queue.
  ///
  /// The queue limit doesn't apply, because no other node can announce this status.
  package mutating func add(ownStatus key: MemberKey) {
    if !statuses.contains(key) { statuses.insert(key, at: 0) }
  }

  package mutating func add(newMember key: MemberKey) {
    guard !newMembers.contains(key) else { return }
    guard newMembers.count < Self.limit else { return isIncomplete = true }
    newMembers.append(key)
  }
}
