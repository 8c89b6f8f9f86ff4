import GrapevineCore
import GrapevineSharding

/// Assigns a ring's keys to a subset of its members, using the sharder and the even shares.
///
/// Members are identified by their index in the ``RingDirectory``.
struct KeyAssignment: Sendable {
  private var sharder: any RingSharder
  private let evenKeys: EvenKeys
  private var eligibleMembers: [WeightedMember]?
  /// The weight of each ring member, or zero if it owns no keys in this assignment.
  private var weights: [Int] = []
  private var evenOwners: [Int?] = []
  /// Whether an evenly distributed key goes to another member if its owner declines the key.
  var reassignsDeclinedKeys = false

  init(sharder: any RingSharder, evenKeys: EvenKeys) {
    self.sharder = sharder
    self.evenKeys = evenKeys
  }

  /// Assigns the keys to `members`, which must be in `directory`.
  mutating func replaceMembers(with members: [WeightedMember], in directory: RingDirectory) {
    if self.eligibleMembers != members { sharder.replaceMembers(with: members) }
    self.eligibleMembers = members
    weights = directory.members.map { _ in 0 }
    for member in members where member.state == .participant {
      if let index = directory.index(of: member.id) { weights[index] = max(1, member.weight) }
    }
    evenOwners = shareEvenly(directory)
  }

  /// Applies changes in the announced lock states, and returns the locks whose owner changed as a
  /// result.
  ///
  /// - Complexity: O(changes) if keys only move to their owners, and otherwise O(`evenKeys`).
  mutating func apply(_ changes: [RingDirectory.Change], _ directory: RingDirectory) -> [LockID] {
    let altersShares = changes.contains { change in
      guard let key = evenKeys.indexes[change.lock] else { return false }
      guard evenKeys.locks.count > 1 else { return true }
      if reassignsDeclinedKeys, change.before == .declined || change.after == .declined {
        return true
      }
      let isOwner = directory.index(of: change.member) == evenOwners[key]
      if isOwner, change.before == .held { return true }
      guard change.before == .held || change.after == .held else { return false }
      return directory.holder(of: change.lock).map { $0 != evenOwners[key] } == true
    }
    guard altersShares else { return [] }
    let previous = evenOwners
    evenOwners = shareEvenly(directory)
    return previous.indices.filter { previous[$0] != evenOwners[$0] }.map { evenKeys.locks[$0] }
  }

  func includes(_ member: Int) -> Bool { weights[member] > 0 }

  func hasEvenKeys(_ member: Int) -> Bool { evenOwners.contains(member) }

  func owner(of lock: LockID, at shardKey: () -> ShardKey, _ directory: RingDirectory) -> Int? {
    if let key = evenKeys.indexes[lock], let owner = evenOwners[key] { return owner }
    return sharder.owner(of: shardKey()).flatMap { directory.index(of: $0) }
  }

  /// Returns the first member in a key's preference order that satisfies `isAccepted`.
  func firstCandidate(
    at shardKey: ShardKey,
    _ directory: RingDirectory,
    where isAccepted: (Int) -> Bool
  ) -> Int? {
    var found: Int?
    sharder.forEachOwner(of: shardKey) { id in
      if let member = directory.index(of: id), isAccepted(member) { found = member }
      return found == nil
    }
    return found
  }

  private func shareEvenly(_ directory: RingDirectory) -> [Int?] {
    let (locks, shardKeys) = (evenKeys.locks, evenKeys.shardKeys)
    // With fewer keys than members, a fixed order would always favor the same members.
    let usesLine =
      locks.count < weights.count { $0 > 0 } && directory.members.allSatisfy { $0.place > 0 }
    let owners = EvenShares.owners(keyCount: locks.count, weights: weights) { key, isAccepted in
      directory.holder(of: locks[key]).flatMap { isAccepted($0) ? $0 : nil }
    } firstCandidate: { key, isAccepted in
      guard usesLine else {
        return firstCandidate(at: shardKeys[key], directory, where: isAccepted)
      }
      var candidates: [Int] = []
      _ = firstCandidate(at: shardKeys[key], directory) {
        candidates.append($0)
        return false
      }
      return Self.line(of: candidates, for: locks[key], directory).first(where: isAccepted)
    }
    return reassignsDeclinedKeys ? reassigningDeclinedKeys(among: owners, directory) : owners
  }

  /// Returns the members in the order in which they get a free key.
  private static func line(of members: [Int], for lock: LockID, _ directory: RingDirectory) -> [Int]
  {
    var line = members.sorted { directory.members[$0].place < directory.members[$1].place }
    guard directory.members.allSatisfy({ $0.header?.prefersNewest == true }) else { return line }
    // A rolling update has already replaced the newest member, or replaces it last.
    if let holder = directory.holder(of: lock), directory.members[holder].isLeaving {
      line.reverse()
    }
    // The successor stays the same when that holder has released the key.
    return line.filter { directory.state(of: lock, at: $0) == .queued } + line
  }

  /// Reassigns each declined key to its holder, or else to the member that has received the fewest
  /// reassigned keys.
  private func reassigningDeclinedKeys(among owners: [Int?], _ directory: RingDirectory) -> [Int?] {
    func declines(_ key: Int, _ member: Int) -> Bool {
      directory.state(of: evenKeys.locks[key], at: member) == .declined
    }
    var (owners, counts) = (owners, weights.map { _ in 0 })
    var unheld: [Int] = []
    for (key, owner) in owners.enumerated() where owner.map({ declines(key, $0) }) == true {
      if let holder = directory.holder(of: evenKeys.locks[key]), includes(holder) {
        owners[key] = holder
        counts[holder] += 1
      } else {
        unheld.append(key)
      }
    }
    for key in unheld {
      let willing = weights.indices.filter { includes($0) && !declines(key, $0) }
      let least = willing.map { counts[$0] }.min()
      let member = firstCandidate(at: evenKeys.shardKeys[key], directory) {
        counts[$0] == least && willing.contains($0)
      }
      guard let member else { continue }
      owners[key] = member
      counts[member] += 1
    }
    return owners
  }
}
