/// The list of the members that may have a lease with this node's vote.
///
/// A voter refuses no lease. It only tells each asker who else may have one.
struct Voter: Sendable {
  private struct Entry: Sendable {
    let member: MemberKey
    let version: UInt64
    /// How long the member has last asked to be remembered; nil once it is off the list.
    var memory: TimeAmount?
    var until: Instant
  }

  /// In the order of their versions.
  private var entries: [Entry] = []
  private var version: UInt64 = 0

  /// The most members on a list, with those that have just left it.
  static var entryLimit: Int { 8_192 }

  var askers: [MemberKey] { entries.filter { $0.memory != nil }.map(\.member) }

  /// Returns the members that are on the list, or that an asker's copy of it may still have.
  func recentAskers(now: Instant) -> [MemberKey] { entries.filter { now < $0.until }.map(\.member) }

  func longestMemory(now: Instant) -> TimeAmount {
    entries.reduce(.zero) {
      $1.memory == nil ? $0 : max($0, $1.memory ?? .zero, $1.until.since(now))
    }
  }

  /// Takes members off the list, and keeps that change for as long as they were remembered.
  mutating func expire(now: Instant) {
    guard entries.contains(where: { $0.until <= now }) else { return }
    let expired = entries.filter { $0.until <= now }
    entries.removeAll { $0.until <= now }
    for entry in expired {
      if let memory = entry.memory { append(entry.member, nil, until: now.advanced(by: memory)) }
    }
  }

  /// Lists a member for at least `memory`, or returns false if the list is full.
  @discardableResult
  mutating func remember(_ member: MemberKey, for memory: TimeAmount, now: Instant) -> Bool {
    let until = now.advanced(by: Mutation.majorityForgetsEarly.isEnabled ? memory * 2 / 3 : memory)
    if let index = entries.firstIndex(where: { $0.member == member && $0.memory != nil }) {
      (entries[index].memory, entries[index].until) = (memory, max(entries[index].until, until))
      return true
    }
    entries.removeAll { $0.member == member }
    guard entries.count < Self.entryLimit else { return false }
    append(member, memory, until: until)
    return true
  }

  /// Takes a member that has ended off the list; a newcomer might never hear of that end.
  mutating func forget(_ member: MemberKey, now: Instant) {
    for index in entries.indices
    where entries[index].member == member && entries[index].memory != nil {
      entries[index].until = now
    }
  }

  func changes(after base: UInt64, limit: Int) -> AskerChanges {
    let later = entries[entries.partitionPoint { $0.version > base }...]
    let page = later.prefix(limit)
    return AskerChanges(
      base: base,
      end: page.count < later.count ? page.last?.version ?? base : version,
      hasMore: page.count < later.count,
      listedCount: UInt64(entries.count { $0.memory != nil }),
      changes: page.map { .init($0.member, isListed: $0.memory != nil) }
    )
  }

  private mutating func append(_ member: MemberKey, _ memory: TimeAmount?, until: Instant) {
    version += 1
    entries.append(Entry(member: member, version: version, memory: memory, until: until))
  }
}

/// An asker's copy of a voter's list.
struct AskerList: Sendable {
  private var members: Set<MemberKey> = []
  private(set) var version: UInt64 = 0

  /// Applies changes, and returns the members if the copy is now as recent as the vote.
  mutating func apply(_ list: AskerChanges) -> Set<MemberKey>? {
    guard list.base <= version, members.count <= 2 * Voter.entryLimit else { return nil }
    guard list.end >= version else { return list.hasMore ? nil : members }
    for change in list.changes {
      if change.isListed { members.insert(change.member) } else { members.remove(change.member) }
    }
    version = list.end
    guard !list.hasMore else { return nil }
    // A copy that has missed a removal lists too many. That is safe, and the next round mends it.
    defer { if members.count != list.listedCount { self = AskerList() } }
    return members
  }
}
