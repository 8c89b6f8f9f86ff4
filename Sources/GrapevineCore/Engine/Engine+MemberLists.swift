// Lists the members, and keeps the lists that the program reads up to date.
extension Engine {
  /// All known members, sorted by name.
  ///
  /// - Complexity: O(n log(n)) in the number of members.
  package func members(withEntries: Bool = true, now: Instant) -> [Member] {
    var order = (0..<node.members.count).map {
      (name: NamePrefix(node.members.id(inSlot: $0).name), slot: $0)
    }
    order.sort {
      $0.name == $1.name
        ? node.members.id(inSlot: $0.slot) < node.members.id(inSlot: $1.slot) : $0.name < $1.name
    }
    return order.map { makeMember($0.slot, now: now, withEntries: withEntries) }
  }

  /// The names of all known members, in any order.
  package var memberNames: [String] { (0..<memberCount).map { node.members.id(inSlot: $0).name } }

  /// All known members without entries, sorted by name.
  package func memberSummaries(now: Instant) -> [Member] { members(withEntries: false, now: now) }

  /// Returns the same list from the cache, or nil if the caller must build it.
  ///
  /// - Complexity: O(log(members)) for each member that has changed since the last call.
  package mutating func cachedMembers(withEntries: Bool, now: Instant) -> [Member]? {
    guard let index = listIndex(withEntries), !node.members.cachedLists[index].members.isEmpty
    else { return nil }
    let hasDeparted = node.members.liveCount < node.members.count
    node.members.cachedLists[index].advance(to: now, hasDeparted: hasDeparted)
    while let name = node.members.cachedLists[index].nextChangedName() {
      let member = member(named: name, withEntries: withEntries, now: now)
      node.members.cachedLists[index].replace(name, with: member)
    }
    return node.members.cachedLists[index].members
  }

  /// Tracks changes while one caller at a time builds a list from a copy of this engine.
  package mutating func beginCachingMembers(withEntries: Bool, now: Instant) {
    node.members.cachedLists.append(CachedMemberList(hasEntries: withEntries, now: now))
  }

  package mutating func finishCaching(_ members: [Member], withEntries: Bool) {
    if let index = listIndex(withEntries) { node.members.cachedLists[index].members = members }
  }

  private func listIndex(_ hasEntries: Bool) -> Int? {
    node.members.cachedLists.indices.first { node.members.cachedLists[$0].hasEntries == hasEntries }
  }
}
