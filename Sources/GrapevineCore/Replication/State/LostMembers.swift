/// Remembers the addresses of members that expired while they were down, and chooses which to try.
///
/// A lost member has either crashed or is behind a partition, and thousands of crashes must not
/// hide the few members that still run. So every other attempt goes to a *senior* member, which is
/// one that this node found when it joined. Later churn adds no senior members. And of any two
/// members that a partition separates, one is senior to the other.
package struct LostMembers: Sendable {
  struct Address {
    let key: MemberKey
    let name: String
    /// Whether the member was meant to stay, and nothing has shown the end of its process.
    let wasSilent: Bool
    let endpoint: Endpoint
    let lostAt: Instant
    /// The number of members that were live at the time, all of which may try this address.
    let liveCount: Int
  }

  private let limit: Int
  private let lifetime: TimeAmount
  private var seniorKeys: [MemberKey] = []
  /// The time until which new members count as senior, or nil before the first one.
  private var seniorUntil: Instant?
  /// The addresses of lost members, oldest first.
  private var seniors: [Address] = []
  private var juniors: [Address] = []
  private var isSeniorsTurn = false
  private var nextContactAt = Instant.zero

  package static var seniorLimit: Int { 128 }
  /// How long after the first member further members count as senior.
  package static var joinPeriod: TimeAmount { .seconds(5) }
  /// The average pause between attempts, which is a sixteenth of the time since the last loss.
  package static var pauseRange: ClosedRange<TimeAmount> { .seconds(2) ... .seconds(10) }
  /// The number of members that try each address; in a larger cluster, members skip attempts.
  package static var contactingMemberLimit: Int { 8 }

  /// Creates a list that keeps up to `limit` senior and `limit` other addresses for `lifetime`.
  package init(limit: Int, lifetime: TimeAmount) {
    self.limit = limit
    self.lifetime = lifetime
  }

  package var count: Int { seniors.count + juniors.count }

  var addresses: [Address] { seniors + juniors }

  func name(at endpoint: Endpoint) -> String? {
    (juniors.last { $0.endpoint == endpoint } ?? seniors.last { $0.endpoint == endpoint })?.name
  }

  package func isSenior(_ key: MemberKey) -> Bool { seniorKeys.contains(key) }

  /// Records a new or returning member.
  ///
  /// If the member is live, no lost member can still be running at its address.
  package mutating func recordArrival(of record: MemberRecord, now: Instant) {
    let end = seniorUntil ?? now.advanced(by: Self.joinPeriod)
    seniorUntil = end
    if now < end, seniorKeys.count < Self.seniorLimit { seniorKeys.append(record.key) }
    guard count > 0 else { return }
    let (key, endpoint) = (record.key, record.isLive ? record.endpoint : nil)
    seniors.removeAll { $0.key == key || $0.endpoint == endpoint }
    juniors.removeAll { $0.key == key || $0.endpoint == endpoint }
  }

  /// Records an expired member, unless it has left.
  package mutating func recordExpiry(of record: MemberRecord, liveCount: Int, now: Instant) {
    guard record.status.state == .down else { return }
    let address = Address(
      key: record.key,
      name: record.id.name,
      wasSilent: !record.hasExited && !record.state.has(ReservedKeys.visitor)
        && !record.state.has(ReservedKeys.leaving),
      endpoint: record.endpoint,
      lostAt: now,
      liveCount: liveCount
    )
    if isSenior(record.key) { seniors.append(address) } else { juniors.append(address) }
    nextContactAt = min(nextContactAt, now.advanced(by: Self.pauseRange.lowerBound))
    expire(now: now)
  }

  /// Returns the address to try now, if an attempt is due.
  ///
  /// Recently lost addresses are the likeliest: the choice is among the newest 1, 2, 4, … of them.
  package mutating func nextContact(now: Instant, liveCount: Int, random: inout Xoshiro256)
    -> Endpoint?
  {
    guard count > 0, now >= nextContactAt else { return nil }
    expire(now: now)
    let age = now.since(max(seniors.last?.lostAt ?? .zero, juniors.last?.lostAt ?? .zero))
    let pause = min(max(age.sixteenth, Self.pauseRange.lowerBound), Self.pauseRange.upperBound)
    nextContactAt = now.advanced(by: pause.half + random.time(below: pause))
    isSeniorsTurn.toggle()
    let addresses = juniors.isEmpty || isSeniorsTurn && !seniors.isEmpty ? seniors : juniors
    guard !addresses.isEmpty else { return nil }
    let doublings = Int.bitWidth - (addresses.count - 1).leadingZeroBitCount
    let choiceCount = min(1 << random.index(doublings + 1), addresses.count)
    let address = addresses[addresses.count - 1 - random.index(choiceCount)]
    let memberCount = max(1, min(liveCount, address.liveCount))
    let isSkipped = random.index(memberCount) >= Self.contactingMemberLimit * addresses.count
    return isSkipped ? nil : address.endpoint
  }

  private mutating func expire(now: Instant) {
    func trim(_ addresses: inout [Address], limit: Int, lifetime: TimeAmount) {
      let expiredCount = addresses.partitionPoint { now.since($0.lostAt) < lifetime }
      addresses.removeFirst(max(expiredCount, addresses.count - limit))
      addresses.releaseSpareCapacity()
    }
    trim(&seniors, limit: limit, lifetime: lifetime)
    trim(&juniors, limit: limit, lifetime: lifetime)
  }
}
