/// The updates that are queued for the next push.
package struct PendingPush: Sendable {
  /// The version of this node's state before its first unpushed change.
  var ownBase: Version?
  /// Members whose status has changed.
  package var statuses: [MemberKey] = []
  /// The members in `statuses` whose liveness connection to this node has ended.
  var exits: [MemberKey] = []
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

  var isEmpty: Bool { ownBase == nil && statuses.isEmpty && newMembers.isEmpty }

  /// Returns the members with queued updates, starting with this node if its state changed.
  func members(own: MemberKey) -> [MemberKey] {
    var keys = ownBase == nil ? [] : [own]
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

/// Remembers recent pulls, so that two copies of a push don't trigger the same request twice.
package struct RecentPulls: Sendable {
  private var pulls: [(key: MemberKey, end: Version, at: Instant)] = []
  package static let limit = 32
  /// The time after which a pull is considered lost.
  package static let timeout = TimeAmount.milliseconds(20)

  package init() {}

  package var count: Int { pulls.count }

  /// Returns whether to request `key` up to version `end`, and if so records the request.
  package mutating func allowPull(_ key: MemberKey, end: Version, now: Instant) -> Bool {
    pulls.removeAll { now.since($0.at) >= Self.timeout }
    guard !pulls.contains(where: { $0.key == key && $0.end >= end }) else { return false }
    if pulls.count >= Self.limit { pulls.removeFirst() }
    pulls.append((key, end, now))
    return true
  }
}
