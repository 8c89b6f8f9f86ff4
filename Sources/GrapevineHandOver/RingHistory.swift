package import GrapevineCore

/// Observes a lock ring without joining it, and records when each lock last changed its holder.
package struct RingHistory: Sendable {
  /// The state of a lock according to the members' announcements.
  package struct Lock: Sendable {
    package let id: LockID
    /// The holders as indexes into ``members``; a moving lock can briefly have two.
    package var holders: [Int] = []
    /// A member that is queued for the lock.
    package var next: Int?
    /// When the lock last gained or lost its holder, or nil if that was before observation began.
    package var since: Instant?
  }

  private struct Tenure: Sendable {
    let holder: MemberID?
    let since: Instant?
  }

  private var directory = RingDirectory()
  private var tenures: [LockID: Tenure] = [:]
  /// The size of `tenures` that triggers the next removal of expired vacancies.
  private var pruningThreshold = 0
  /// The ring's name, if a member has announced it.
  package private(set) var name: String?

  /// How long a lock that no member lists is still reported.
  private static let vacancyLifetime = TimeAmount.seconds(60)
  /// The number of vacant locks above which all of them are forgotten early.
  private static let vacancyLimit = 16_384

  package init() {}

  /// The live members, sorted by name.
  package var members: [RingMember] { directory.members }

  /// Records the current announcements.
  ///
  /// - Complexity: O(members + changed locks), or O(locks) if a member was added or removed.
  package mutating func update(_ snapshot: RingSnapshot, of scope: LockScope, now: Instant) {
    let previousIDs = members.map(\.id)
    var changed = directory.apply(snapshot).map(\.lock)
    if previousIDs != members.map(\.id) {
      changed = tenures.map(\.key) + members.indices.flatMap { directory.locks(at: $0).map(\.id) }
    }
    name = name ?? directory.names.first { LockScope(prefix: $0) == scope }
    let known = Set(previousIDs)
    for lock in changed {
      let holder = directory.holder(of: lock).map { members[$0].id }
      guard holder != tenures[lock]?.holder else { continue }
      let wasObserved = holder.map(known.contains) ?? true
      tenures[lock] = Tenure(holder: holder, since: wasObserved ? now : nil)
    }
    if tenures.count > pruningThreshold { removeVacancies(now: now) }
  }

  /// Returns the listed locks, the recently held locks and the locks in `others`, sorted by ID.
  package func locks(including others: some Sequence<LockID>, now: Instant) -> [Lock] {
    var locks: [LockID: Lock] = [:]
    let remembered = tenures.compactMap { isExpired($1, now) ? nil : $0 }
    for id in remembered + others { locks[id] = Lock(id: id) }
    for member in members.indices {
      for listed in directory.locks(at: member) {
        var lock = locks[listed.id] ?? Lock(id: listed.id)
        if listed.state == .queued { lock.next = lock.next ?? member }
        locks[listed.id] = lock
      }
    }
    return locks.map { id, found in
      var lock = found
      lock.since = tenures[id]?.since
      lock.holders = directory.holders(of: id)
      return lock
    }
    .sorted { $0.id < $1.id }
  }

  /// Returns how many locks a member lists as held.
  package func heldCount(at member: Int) -> Int {
    directory.locks(at: member).count { $0.state == .held }
  }

  private func isExpired(_ tenure: Tenure, _ now: Instant) -> Bool {
    tenure.holder == nil && now.since(tenure.since ?? .zero) > Self.vacancyLifetime
  }

  private mutating func removeVacancies(now: Instant) {
    tenures = tenures.filter { !isExpired($0.value, now) }
    if tenures.count(where: { $0.value.holder == nil }) > Self.vacancyLimit {
      tenures = tenures.filter { $0.value.holder != nil }
    }
    pruningThreshold = 2 * tenures.count
  }
}
