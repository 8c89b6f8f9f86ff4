import GrapevineCore
import GrapevineSharding

/// Decides which member each key of a lock ring moves to: its owner, or a stand-in for the owner.
///
/// The result depends only on the members and their announcements, so nodes with the same
/// information agree. Members are identified by their index in ``members``.
package struct RingView: Sendable {
  /// The keys that an update may have affected, in addition to the individually changed locks.
  enum AffectedKeys {
    case all
    case ownedBy([Int])
    case none
  }

  package let rules: RingRules
  private(set) var directory = RingDirectory()
  /// Whether all members use the same placement as this node.
  package private(set) var usesPlacement = false
  /// This node's index, or nil until it appears in the ring.
  private(set) var ownIndex: Int?
  /// Whether every member's announcement lists all of its locks.
  private var allListsAreComplete = true
  /// The members that may own keys, with their effective roles and weights.
  private var eligibleMembers: [WeightedMember] = []
  /// For each member, whether it can acquire keys now.
  private var isAvailable: [Bool] = []
  /// Whether any participant can acquire keys now.
  private var hasAvailableParticipant = false
  /// When each member last announced many newly held keys in one update.
  private var bulkGainTimes: [MemberID: Instant] = [:]
  private var owners: KeyAssignment
  /// The assignment of keys among the available members, or nil until a key needs a stand-in.
  private var standIns: KeyAssignment?

  package init(_ rules: RingRules) {
    self.rules = rules
    owners = Self.makeAssignment(rules, usesPlacement: false)
  }

  /// The live members, sorted by name.
  package var members: [RingMember] { directory.members }
}

// MARK: Updates

extension RingView {
  mutating func update(_ snapshot: RingSnapshot, now: Instant) -> (
    keys: AffectedKeys, locks: [LockID]
  ) {
    let previous = members
    let changes = directory.apply(snapshot)
    recordBulkGains(changes, now: now)
    guard members == previous else {
      let (previousFlags, hadStandIns) = (ringWideFlags, standIns != nil)
      let hasNewOwners = replaceMembers(previous: previous)
      if hasNewOwners { return (.all, []) }
      let moved = owners.apply(changes, directory)
      let changed = members.indices.filter { members[$0] != previous[$0] }
      let isLocal =
        !hadStandIns && ringWideFlags == previousFlags && !changed.contains { $0 == ownIndex }
      return (isLocal ? .ownedBy(changed) : .all, changes.map(\.lock) + moved)
    }
    let moved = owners.apply(changes, directory) + (standIns?.apply(changes, directory) ?? [])
    return (.none, changes.map(\.lock) + moved)
  }

  private mutating func recordBulkGains(_ changes: [RingDirectory.Change], now: Instant) {
    if bulkGainTimes.count > members.count {
      bulkGainTimes = bulkGainTimes.filter { directory.index(of: $0.key) != nil }
    }
    // The changes are grouped by member.
    // A member that takes keys one by one also makes progress while it waits for slow drains.
    let gains = changes.filter { $0.after == .held || rules.loadsKeys && $0.after == .queued }
      .map(\.member)
    let threshold = rules.loadsKeys ? 1 : Self.bulkGainThreshold
    for (first, last) in zip(gains, gains.dropFirst(threshold - 1)) where first == last {
      bulkGainTimes[first] = now
    }
  }

  /// How many keys a member must gain in one update to count as working through a backlog.
  private static let bulkGainThreshold = 16

  /// The flags that affect every key, regardless of its owner.
  private var ringWideFlags: [Bool] {
    [allHavePlacements, allListsAreComplete, hasAvailableParticipant]
      + members.map(\.isLeaving)
      + (rules.loadsKeys
        ? isAvailable + members.map { $0.longestLoad > .zero && !$0.failsToLoad } : [])
  }

  private var allHavePlacements: Bool { members.allSatisfy { $0.header?.rules ?? 0 != 0 } }

  /// Applies a change of the members or their headers, and returns whether owners were recomputed.
  private mutating func replaceMembers(previous: [RingMember]) -> Bool {
    ownIndex = members.firstIndex(where: \.isSelf)
    allListsAreComplete = members.allSatisfy { $0.header?.isTruncated == false }
    let fingerprints = Set(members.map { $0.header?.rules ?? 0 })
    var needsNewAssignment = !previous.elementsEqual(members) {
      ($0.id, $0.place) == ($1.id, $1.place)
    }
    if usesPlacement != (rules.placement != nil && fingerprints == [rules.fingerprint]) {
      usesPlacement.toggle()
      owners = Self.makeAssignment(rules, usesPlacement: usesPlacement)
      needsNewAssignment = true
    }

    // A member without a placement ignores roles and readiness, so all other members must ignore
    // them too.
    let allHavePlacements = allHavePlacements
    let hasRoles =
      rules.usesRoles && allHavePlacements && members.contains { $0.weight != nil && !$0.isLeaving }
    let all = members.map { $0.weighted(hasRoles: hasRoles) }
    isAvailable = members.map { member in
      (member.header?.isReady == true || !allHavePlacements) && member.header?.isWithdrawn != true
    }
    hasAvailableParticipant = all.indices.contains {
      isAvailable[$0] && all[$0].state == .participant
    }
    standIns = nil
    let owning = all.filter { $0.state != .viewer }
    guard needsNewAssignment || owning != eligibleMembers else { return false }
    eligibleMembers = owning
    owners.replaceMembers(with: eligibleMembers, in: directory)
    return true
  }

  private static func makeAssignment(
    _ rules: RingRules,
    usesPlacement: Bool
  ) -> KeyAssignment {
    guard usesPlacement, let placement = rules.placement else {
      return KeyAssignment(sharder: rules.fallback, evenKeys: EvenKeys([], prefix: rules.prefix))
    }
    return KeyAssignment(sharder: placement, evenKeys: rules.evenKeys)
  }
}

// MARK: Owners and designated holders

extension RingView {
  /// Returns the member that owns a key, or nil if all members are about to leave.
  package func owner(of key: RingKey) -> Int? {
    guard !eligibleMembers.isEmpty else { return nil }
    return owners.owner(of: key.lock, at: { shardKey(for: key) }, directory)
  }

  /// Returns the member that should hold a key now: its owner, or a stand-in for the owner.
  ///
  /// A held key moves only to its owner, so that the key moves only once. While the owner can't
  /// hold the key, a stand-in gets it if the key has no holder. The stand-in also gets the key from
  /// a leaving holder, unless the owner is merely starting.
  ///
  /// - Parameters:
  ///   - key: The key.
  ///   - isHeld: Whether this node holds the key, which its announcement may not show yet.
  ///   - waitsForStart: Whether a key without a holder waits for an owner that is starting.
  /// - Returns: The member's index, or nil if all members are about to leave.
  mutating func designatedHolder(of key: RingKey, isHeld: Bool, waitsForStart: Bool) -> Int? {
    guard let owner = owner(of: key) else { return nil }
    let declines = self.declines(key, owner)
    guard declines || (hasAvailableParticipant && !isAvailable[owner]) else { return owner }
    let isStarting = !declines && members[owner].header?.isWithdrawn != true
    guard !Mutation.lockStandsInImmediately.isEnabled else { return standIn(for: key) ?? owner }
    if let holder = isHeld ? ownIndex : directory.holder(of: key.lock) {
      guard members[holder].isLeaving else { return holder }
      if isStarting { return owner }
    } else if isStarting, waitsForStart {
      return owner
    }
    return standIn(for: key) ?? owner
  }

  private mutating func standIn(for key: RingKey) -> Int? {
    guard hasAvailableParticipant else { return nil }
    if standIns == nil {
      standIns = owners
      standIns?.reassignsDeclinedKeys = !Mutation.lockWaitsForOwner.isEnabled
      let available = eligibleMembers.filter {
        directory.index(of: $0.id).map { isAvailable[$0] } == true
      }
      standIns?.replaceMembers(with: available, in: directory)
    }
    let position = shardKey(for: key)
    let first = standIns?.owner(of: key.lock, at: { position }, directory)
    if let first, !declines(key, first) { return first }
    return standIns?.firstCandidate(at: position, directory) { !declines(key, $0) }
  }

  func declines(_ key: RingKey, _ member: Int) -> Bool {
    directory.state(of: key.lock, at: member) == .declined
      && !Mutation.lockWaitsForOwner.isEnabled
  }

  private func shardKey(for key: RingKey) -> ShardKey {
    ShardKey(usesPlacement ? key.name : rules.prefix + "/" + key.name)
  }
}

// MARK: Queries for the hand-over

extension RingView {
  package var isLeaving: Bool { ownIndex.map { members[$0].isLeaving } ?? false }

  /// Whether this node's announcement has room for the keys that it declines.
  var listsDeclinedKeys: Bool { ownIndex.map { members[$0].header?.isExtended == true } ?? true }

  /// The place at the back of the line; members that start the ring together share the first.
  var lastPlace: UInt64 {
    // In a majority ring, a member that isn't ready may only have lost its lease.
    let ahead = members.filter {
      !$0.isSelf && ($0.header?.isReady == true || $0.place > 1 || rules.majorityOf != nil)
    }
    return min(ahead.map(\.place).max() ?? 0, .max - 1) + 1
  }

  /// Whether this node should request locks from its store.
  ///
  /// This is true if the node is available, or if no participant is available.
  var mayAcquire: Bool { ownIndex.map { isAvailable[$0] || !hasAvailableParticipant } ?? false }

  /// Returns whether a held key should be released without further waiting.
  ///
  /// This is the case if there is no designated holder, or if that member is queued for the key. It
  /// is also the case if that member has no room for an announcement.
  func isHandOverDue(_ key: RingKey, to designated: Int?) -> Bool {
    guard let designated, members[designated].header != nil else { return true }
    return directory.state(of: key.lock, at: designated) == .queued
  }

  /// Returns whether a key is abandoned, and this node is able to acquire it.
  ///
  /// A key is abandoned if its designated holder isn't queued for it, and the key has no holder
  /// other than a leaving member.
  func isAbandoned(_ key: RingKey, by designated: Int?) -> Bool {
    guard allListsAreComplete, let ownIndex, owners.includes(ownIndex),
      members[ownIndex].header?.isReady == true,
      directory.holder(of: key.lock).map({ members[$0].isLeaving }) != false,
      !Mutation.lockWaitsForOwner.isEnabled
    else { return false }
    return designated.map { directory.state(of: key.lock, at: $0) != .queued } ?? true
  }

  /// Whether this node owns any evenly distributed key, or doesn't know yet.
  var ownsEvenKeys: Bool { !usesPlacement || ownIndex.map(owners.hasEvenKeys) != false }

  func isDeclinedHere(_ key: RingKey) -> Bool { ownIndex.map { declines(key, $0) } ?? false }

  /// Returns whether another member would take a key; if `isProven`, one that has loaded a key.
  func hasOtherTaker(of key: RingKey, isProven: Bool) -> Bool {
    members.indices.contains {
      isTaker($0, of: key)
        && (!isProven || members[$0].longestLoad > .zero && !members[$0].failsToLoad)
    }
  }

  private func isTaker(_ member: Int, of key: RingKey) -> Bool {
    member != ownIndex && isAvailable[member] && owners.includes(member) && !declines(key, member)
  }

  /// Returns when a member last announced many newly held keys in one update.
  func lastBulkGain(of member: Int) -> Instant? { bulkGainTimes[members[member].id] }

  /// Returns how many members precede this node in a key's preference order, up to `limit`.
  func rank(for key: RingKey, limit: Int) -> Int {
    var rank = 0
    _ = owners.firstCandidate(at: shardKey(for: key), directory) { member in
      if member != ownIndex { rank += 1 }
      return member == ownIndex || rank == limit
    }
    return rank
  }

  /// Returns another member that holds `key`.
  ///
  /// If no member lists the key, this returns the designated holder, provided that its list of held
  /// keys is incomplete.
  mutating func otherHolder(of key: RingKey) -> Int? {
    let listed = directory.holders(of: key.lock).first { $0 != ownIndex }
    guard listed == nil, !allListsAreComplete else { return listed }
    guard let designated = designatedHolder(of: key, isHeld: false, waitsForStart: false),
      designated != ownIndex,
      members[designated].header?.isTruncated ?? true
    else { return nil }
    return designated
  }
}
