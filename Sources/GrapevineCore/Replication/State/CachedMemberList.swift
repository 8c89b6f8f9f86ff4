/// The list of members that the program last read, and which members have changed since.
package struct CachedMemberList: Sendable {
  let hasEntries: Bool
  /// The members, sorted by name; empty while a reader builds the list.
  var members: [Member] = []
  /// The time from which the members' `expiry` counts.
  private var time: Instant
  private var changedKeys: Set<MemberKey> = []
  private var changedNames: [String] = []
  private var outdatedRoundCount: Int = 0

  /// The number of changed members above which a reader builds a new list, outside the lock.
  ///
  /// In a very large cluster, an eighth of the members may change.
  package static var changeLimit: Int { 256 }
  /// The number of rounds for which an unread list keeps outdated entries in memory.
  package static var roundLimit: Int { 20 }
  /// The size in bytes from which a state counts as large.
  static var largeSize: Int { 262_144 }
  private static var expiryPrecision: TimeAmount { .milliseconds(10) }

  init(hasEntries: Bool, now: Instant) { (self.hasEntries, time) = (hasEntries, now) }

  var isWorthKeeping: Bool {
    changedNames.count <= max(Self.changeLimit, members.count / 8)
      && outdatedRoundCount <= Self.roundLimit
  }

  mutating func recordChange(of key: MemberKey, named name: String, isLarge: Bool) {
    guard changedKeys.insert(key).inserted else { return }
    changedNames.append(name)
    // While the list shares a large state, each write would copy the table of its pages.
    guard isLarge, hasEntries, case (let index, true) = find(name) else { return }
    members[index].content = MemberEntries([])
  }

  mutating func beginRound() {
    if !changedNames.isEmpty { outdatedRoundCount += 1 }
  }

  /// Counts down the departed members' time until expiry.
  mutating func advance(to now: Instant, hasDeparted: Bool) {
    guard now.since(time) >= Self.expiryPrecision else { return }
    let elapsed = Duration(now.since(exchange(&time, with: now)))
    guard hasDeparted else { return }
    for index in members.indices {
      guard let expiry = members[index].expiry else { continue }
      members[index].expiry = max(.zero, expiry - elapsed)
      members[index].content.absence += TimeAmount(elapsed)
    }
  }

  mutating func nextChangedName() -> String? {
    guard !changedNames.isEmpty else { return nil }
    (changedKeys, outdatedRoundCount) = ([], 0)
    return changedNames.removeLast()
  }

  private func find(_ name: String) -> (index: Int, isListed: Bool) {
    let index = members.indices.partitionPoint { members[$0].name.compareBytes(with: name) >= 0 }
    return (index, index < members.count && members[index].name.hasSameBytes(as: name))
  }

  mutating func replace(_ name: String, with member: Member?) {
    let (index, isListed) = find(name)
    switch (member, isListed) {
    case (let member?, true): members[index] = member
    case (let member?, false): members.insert(member, at: index)
    case (nil, true): members.remove(at: index)
    case (nil, false): break
    }
  }
}
