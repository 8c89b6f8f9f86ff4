package import GrapevineCore

/// Indexes the members of a lock ring and the locks that each one announces.
///
/// An update decodes only the entries that have changed, and reports which locks differ.
package struct RingDirectory: Sendable {
  /// A change in the state that a member announces for a lock.
  struct Change {
    let lock: LockID
    let member: MemberID
    let before: ListedLock.State
    let after: ListedLock.State
  }

  /// Why a key has no holder.
  package enum Vacancy {
    case noMembers, noMajority, noLocks, moving
    case otherRules(MemberID)
    case declined(MemberID)
  }

  /// The live members, sorted by name.
  package private(set) var members: [RingMember] = []
  /// The lock list of each member, in the order of `members`.
  private var lists: [LockList] = []
  private var memberKeys: [MemberKey] = []
  private var indexes: [MemberKey: Int] = [:]
  private var holders = HolderIndex()

  package init() {}

  /// Replaces the members and their entries.
  ///
  /// - Complexity: O(members + size of the entries that have changed).
  package mutating func update(_ snapshot: RingSnapshot) { _ = apply(snapshot) }

  /// Replaces the members and their entries, and returns the lock changes of the remaining members.
  ///
  /// Members that were added or removed contribute no changes.
  mutating func apply(_ snapshot: RingSnapshot) -> [Change] {
    var changes: [Change] = []
    let previous = (lists: lists, memberKeys: memberKeys, indexes: indexes)
    (members, lists, memberKeys, indexes) = ([], [], [], [:])
    for entries in snapshot.members {
      let key = MemberKey(entries.member.id)
      let before = previous.indexes[key].map { previous.lists[$0] }
      let after = (before ?? LockList()).updated(entries)
      indexes[key] = members.count
      members.append(RingMember(entries.member, header: after.header))
      lists.append(after)
      memberKeys.append(key)
      if let before {
        record(from: before, to: after, of: entries.member.id, in: &changes)
      } else {
        holders.append(key, to: after.heldLocks)
      }
    }
    for (index, key) in previous.memberKeys.enumerated() where indexes[key] == nil {
      for lock in previous.lists[index].heldLocks { holders.remove(key, from: lock) }
    }
    return changes
  }

  private mutating func record(
    from old: LockList,
    to new: LockList,
    of member: MemberID,
    in changes: inout [Change]
  ) {
    let key = MemberKey(member)
    for lock in new.locks(thatMayDifferFrom: old) {
      let (before, after) = (old.state(of: lock), new.state(of: lock))
      guard before != after else { continue }
      if before == .held { holders.remove(key, from: lock) }
      if after == .held { holders.prepend(key, to: lock) }
      changes.append(Change(lock: lock, member: member, before: before, after: after))
    }
  }
}

// Queries, which identify members by their index in `members`.
extension RingDirectory {
  func index(of id: MemberID) -> Int? { indexes[MemberKey(id)] }

  func state(of lock: LockID, at member: Int) -> ListedLock.State { lists[member].state(of: lock) }

  func locks(at member: Int) -> [ListedLock] { lists[member].locks }

  /// The ring names that the members have announced.
  var names: [String] { lists.compactMap(\.name) }

  /// Returns the member that holds a lock, according to the announcements.
  ///
  /// Several members can list a lock. The one that this node last saw acquire it is the holder. So
  /// a former holder doesn't displace its successor, whether it is slow to announce the loss or
  /// returns with an outdated list.
  package func holder(of lock: LockID) -> Int? { holders.first[lock].flatMap { indexes[$0] } }

  /// Returns why a shard has no holder; `rules` is the fingerprint that its servers should have.
  package func vacancyReason(of lock: LockID, rules: UInt64) -> Vacancy {
    if let other = members.first(where: { $0.header?.rules != rules }) {
      return .otherRules(other.id)
    }
    let staying = members.indices.filter { !members[$0].isLeaving }
    guard let first = staying.first else { return .noMembers }
    guard staying.contains(where: { members[$0].header?.isReady == true }) else {
      return members[first].header?.usesMajority == true ? .noMajority : .noLocks
    }
    let decliner = staying.first { state(of: lock, at: $0) == .declined }
    return decliner.map { .declined(members[$0].id) } ?? .moving
  }

  /// Returns all members that list a lock as held, starting with ``holder(of:)``.
  func holders(of lock: LockID) -> [Int] {
    guard let first = holders.first[lock] else { return [] }
    return ([first] + (holders.others[lock] ?? [])).compactMap { indexes[$0] }
  }
}

/// One member's locks: its last full announcement, and the changes since then.
private struct LockList: Sendable {
  private(set) var header: RingAnnouncement.Header?
  private(set) var name: String?
  private var announced: [ListedLock] = []
  private var changes: [ListedLock] = []
  private var announcedVersion: Version?
  private var changesVersion: Version?

  func state(of lock: LockID) -> ListedLock.State {
    changes.state(of: lock) ?? announced.state(of: lock) ?? .unlisted
  }

  var locks: [ListedLock] {
    announced.filter { changes.state(of: $0.id) == nil } + changes.filter { $0.state != .unlisted }
  }

  var heldLocks: [LockID] { locks.compactMap { $0.state == .held ? $0.id : nil } }

  func updated(_ entries: RingSnapshot.Entries) -> LockList {
    var list = self
    if entries.announcement.version != announcedVersion {
      let announcement = RingAnnouncement(entries.announcement.value)
      (list.header, list.announced) = (announcement?.header, announcement?.locks ?? [])
      list.name = announcement?.name
      list.announcedVersion = entries.announcement.version
    }
    if entries.changes?.version != changesVersion {
      list.changes = entries.changes.map { RingAnnouncement.changes(in: $0.value) } ?? []
      list.changesVersion = entries.changes?.version
    }
    return list
  }

  /// Returns the locks whose state may differ between the two lists, without duplicates.
  func locks(thatMayDifferFrom old: LockList) -> [LockID] {
    var locks: [ListedLock] = []
    if changesVersion != old.changesVersion {
      Self.appendDifference(changes, old.changes, into: &locks)
    }
    if announcedVersion != old.announcedVersion {
      Self.appendDifference(announced, old.announced, into: &locks)
    }
    return locks.sortedByID().map(\.id)
  }

  /// Appends the symmetric difference of two sorted lists to `difference`.
  private static func appendDifference(
    _ first: [ListedLock],
    _ second: [ListedLock],
    into difference: inout [ListedLock]
  ) {
    var rest = second[...]
    for item in first {
      while let next = rest.first, next.id < item.id { difference.append(rest.removeFirst()) }
      if rest.first == item { rest.removeFirst() } else { difference.append(item) }
    }
    difference += rest
  }
}

/// Maps each lock to the members that list it as held, in order of precedence.
///
/// Multiple holders are rare, so the first is stored without an array.
private struct HolderIndex: Sendable {
  private(set) var first: [LockID: MemberKey] = [:]
  private(set) var others: [LockID: [MemberKey]] = [:]

  mutating func prepend(_ member: MemberKey, to lock: LockID) {
    if let previous = first.updateValue(member, forKey: lock) {
      others[lock, default: []].insert(previous, at: 0)
    }
  }

  mutating func append(_ member: MemberKey, to locks: [LockID]) {
    first.reserveCapacity(first.count + locks.count)
    for lock in locks {
      if first[lock] == nil { first[lock] = member } else { others[lock, default: []] += [member] }
    }
  }

  mutating func remove(_ member: MemberKey, from lock: LockID) {
    var rest = (others.removeValue(forKey: lock) ?? []).filter { $0 != member }
    if first[lock] == member { first[lock] = rest.isEmpty ? nil : rest.removeFirst() }
    if !rest.isEmpty { others[lock] = rest }
  }
}
