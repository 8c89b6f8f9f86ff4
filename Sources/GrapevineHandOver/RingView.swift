import GrapevineCore
import GrapevineSharding

/// Decides which member each key of a lock ring moves to: its owner, or a stand-in for the owner.
///
/// The result depends only on the members and their announcements, so nodes with the same
/// information agree. Members are identified by their index in ``members``.
package struct RingView: Sendable {
  /// The keys that an update may have affected, in addition to the individually changed locks.
  enum Affected {
    case all
    case ownedBy([Int])
    case none
  }

  package let rules: RingRules
  private(set) var directory = RingDirectory()
  /// Whether all members use the same placement as this node.
  package private(set) var usesPlacement = false
  /// This node's index, or nil until it appears in the ring.
  private(set) var own: Int?
  /// Whether all members support the extended announcement and its rules.
  private(set) var allAreExtended = true
  /// Whether every member's announcement lists all of its locks.
  private var allListEverything = true
  /// The members that may own keys, with their effective roles and weights.
  private var seats: [Seat] = []
  /// For each member, whether it can acquire keys now.
  private var isAvailable: [Bool] = []
  /// Whether any participant can acquire keys now.
  private var hasAvailable = false
  /// When each member last announced many newly held keys in one update.
  private var gainedAt: [MemberID: Instant] = [:]
  private var owners: Division
  /// The assignment of keys among the available members, or nil until a key needs a stand-in.
  private var standIns: Division?

  package init(_ rules: RingRules) {
    self.rules = rules
    owners = Self.makeDivision(rules, usesPlacement: false)
  }

  /// The live members, sorted by name.
  package var members: [RingMember] { directory.members }
}

// MARK: Updates

extension RingView {
  mutating func update(_ snapshot: RingSnapshot, now: Instant) -> (keys: Affected, locks: [LockID])
  {
    let former = members
    let changes = directory.changes(applying: snapshot)
    recordGains(changes, now: now)
    guard members == former else {
      let (formerState, hadStandIns) = (sharedState, standIns != nil)
      let hasNewOwners = replaceMembers(former: former)
      if hasNewOwners { return (.all, []) }
      let moved = owners.apply(changes, directory)
      let changed = members.indices.filter { members[$0] != former[$0] }
      let isLocal = !hadStandIns && sharedState == formerState && !changed.contains { $0 == own }
      return (isLocal ? .ownedBy(changed) : .all, changes.map(\.lock) + moved)
    }
    let moved = owners.apply(changes, directory) + (standIns?.apply(changes, directory) ?? [])
    return (.none, changes.map(\.lock) + moved)
  }

  private mutating func recordGains(_ changes: [RingDirectory.Change], now: Instant) {
    if gainedAt.count > members.count {
      gainedAt = gainedAt.filter { directory.index(of: $0.key) != nil }
    }
    // The changes are grouped by member.
    let gains = changes.filter { $0.after == .held }.map(\.member)
    for (first, last) in zip(gains, gains.dropFirst(Self.busyCount - 1)) where first == last {
      gainedAt[first] = now
    }
  }

  /// The number of new keys in one update that shows that a member is working through a backlog.
  private static let busyCount = 16

  /// The flags that affect every key, regardless of its owner.
  private var sharedState: [Bool] {
    [allAreExtended, allHavePlacements, allListEverything, hasAvailable] + members.map(\.isLeaving)
  }

  private var allHavePlacements: Bool { members.allSatisfy { $0.header?.rules ?? 0 != 0 } }

  /// Applies a change of the members or their headers, and returns whether owners were recomputed.
  private mutating func replaceMembers(former: [RingMember]) -> Bool {
    own = members.firstIndex(where: \.isSelf)
    allAreExtended = members.allSatisfy { $0.header?.isExtended == true }
    allListEverything = members.allSatisfy { $0.header?.holdsMore == false }
    let fingerprints = Set(members.map { $0.header?.rules ?? 0 })
    var isNewDivision = former.map(\.id) != members.map(\.id)
    if usesPlacement != (rules.placement != nil && fingerprints == [rules.fingerprint]) {
      usesPlacement.toggle()
      owners = Self.makeDivision(rules, usesPlacement: usesPlacement)
      isNewDivision = true
    }

    // A member without a placement ignores roles and readiness, so all other members must too.
    let allHavePlacements = allHavePlacements
    let hasRoles =
      rules.usesRoles && allHavePlacements && members.contains { $0.weight != nil && !$0.isLeaving }
    let all = members.map { $0.seat(hasRoles: hasRoles) }
    isAvailable = members.map { member in
      (member.header?.isReady == true || !allHavePlacements)
        && !(allAreExtended && member.header?.isWithdrawn == true)
    }
    hasAvailable = all.indices.contains { isAvailable[$0] && all[$0].state == .participant }
    standIns = nil
    let owning = all.filter { $0.state != .viewer }
    guard isNewDivision || owning != seats else { return false }
    seats = owning
    owners.replaceSeats(with: seats, in: directory)
    return true
  }

  private static func makeDivision(
    _ rules: RingRules,
    usesPlacement: Bool
  ) -> Division {
    guard usesPlacement, let placement = rules.placement else {
      return Division(sharder: rules.fallback, evenKeys: EvenKeys([], prefix: rules.prefix))
    }
    return Division(sharder: placement, evenKeys: rules.evenKeys)
  }
}

// MARK: Owners and designated holders

extension RingView {
  /// Returns the member that owns a key, or nil if all members are about to leave.
  package func owner(of key: RingKey) -> Int? {
    guard !seats.isEmpty else { return nil }
    return owners.owner(of: key.lock, at: { place(of: key) }, directory)
  }

  /// Returns the member that should hold a key now: its owner, or another while the owner can't.
  ///
  /// A held key moves only to its owner, so that it moves only once. A stand-in gets a key that has
  /// no holder. It also gets the key of a leaving holder, unless the owner is merely starting.
  ///
  /// - Parameters:
  ///   - key: The key.
  ///   - isHeld: Whether this node holds the key, which its announcement may not show yet.
  ///   - waitsForStart: Whether a key without a holder waits for an owner that is starting.
  /// - Returns: The member's index, or nil if all members are about to leave.
  mutating func taker(of key: RingKey, isHeld: Bool, waitsForStart: Bool) -> Int? {
    guard let owner = owner(of: key) else { return nil }
    let declines = self.declines(key, owner)
    guard declines || (hasAvailable && !isAvailable[owner]) else { return owner }
    let isStarting = !declines && members[owner].header?.isWithdrawn != true
    guard !PlantedFault.lockStandsInAtOnce.isPlanted else { return standIn(for: key) ?? owner }
    if let holder = isHeld ? own : directory.firstHolder(of: key.lock, where: { _ in true }) {
      guard members[holder].isLeaving else { return holder }
      if isStarting { return owner }
    } else if isStarting, waitsForStart {
      return owner
    }
    return standIn(for: key) ?? owner
  }

  private mutating func standIn(for key: RingKey) -> Int? {
    guard hasAvailable else { return nil }
    if standIns == nil {
      standIns = owners
      standIns?.replacesDecliners = !PlantedFault.lockWaitsForOwner.isPlanted
      let available = seats.filter { directory.index(of: $0.id).map { isAvailable[$0] } == true }
      standIns?.replaceSeats(with: available, in: directory)
    }
    let place = place(of: key)
    let first = standIns?.owner(of: key.lock, at: { place }, directory)
    if let first, !declines(key, first) { return first }
    return standIns?.firstCandidate(at: place, directory) { !declines(key, $0) }
  }

  private func declines(_ key: RingKey, _ member: Int) -> Bool {
    directory.state(of: key.lock, at: member) == .declined
      && !PlantedFault.lockWaitsForOwner.isPlanted
  }

  private func place(of key: RingKey) -> ShardKey {
    ShardKey(usesPlacement ? key.name : rules.prefix + "/" + key.name)
  }
}

// MARK: Queries for the hand-over

extension RingView {
  var isLeaving: Bool { own.map { members[$0].isLeaving } ?? false }

  /// Whether this node should request locks from its store: it is available, or no participant is.
  var mayAsk: Bool { own.map { isAvailable[$0] || !hasAvailable } ?? false }

  /// Returns whether a held key should be released without further waiting.
  ///
  /// This is the case if the designated holder is queued for the key, runs a release that can't
  /// announce that, or doesn't exist.
  func isHandOverDue(_ key: RingKey, to taker: Int?) -> Bool {
    guard let taker, members[taker].header != nil else { return true }
    return directory.state(of: key.lock, at: taker) == .queued
  }

  /// Returns whether a key is abandoned, and this node is able to acquire it.
  ///
  /// A key is abandoned if it has no holder or only a leaving one, and its designated holder isn't
  /// queued for it.
  func isAbandoned(_ key: RingKey, by taker: Int?) -> Bool {
    guard allListEverything, let own, owners.includes(own), members[own].header?.isReady == true,
      directory.firstHolder(of: key.lock, where: { !members[$0].isLeaving }) == nil,
      !PlantedFault.lockWaitsForOwner.isPlanted
    else { return false }
    return taker.map { directory.state(of: key.lock, at: $0) != .queued } ?? true
  }

  /// Returns when a member last announced many newly held keys in one update.
  func busySince(of member: Int) -> Instant? { gainedAt[members[member].id] }

  /// Returns how many members precede this node in a key's preference order, up to `limit`.
  func rank(for key: RingKey, limit: Int) -> Int {
    var rank = 0
    _ = owners.firstCandidate(at: place(of: key), directory) { member in
      if member != own { rank += 1 }
      return member == own || rank == limit
    }
    return rank
  }

  /// Returns another member that holds `key`, or that probably does if its list is incomplete.
  mutating func otherHolder(of key: RingKey) -> Int? {
    // Prefer the owner, since the new holder's announcement can overtake the previous holder's.
    let owner = owner(of: key)
    let listed =
      directory.firstHolder(of: key.lock) { $0 != own && $0 == owner }
      ?? directory.firstHolder(of: key.lock) { $0 != own }
    guard listed == nil, !allListEverything else { return listed }
    guard let taker = taker(of: key, isHeld: false, waitsForStart: false), taker != own,
      members[taker].header?.holdsMore ?? true
    else { return nil }
    return taker
  }
}
