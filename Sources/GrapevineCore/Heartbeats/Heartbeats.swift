/// Heartbeats: a few bytes that tell others what this node holds.
///
/// Once an interval its observers hear it, a random member now and then, and those that may come
/// back. Where there are updates, a few more heartbeats come early.
struct Heartbeats: Sendable {
  private(set) var roundAt: Instant
  private(set) var roundCount: UInt64 = 0
  /// How many members were known when the round began.
  private(set) var countAtRound = 1
  private(set) var earlyAt = Instant.never
  private var earlyCount = 0
  /// How often the early heartbeats that come next are to be sent again.
  private var earlyRepeats = 0

  /// Addresses that are contacted now and then for ever, unless a live member has them.
  private(set) var seeds: [Endpoint] = [] { didSet { lostAsOf = nil } }
  /// Addresses of those that may come back, as of that many changes of the table's addresses.
  private var lost: [Endpoint] = []
  private var lostAsOf: UInt64?
  private var lostCursor = 0

  private static let earlyLimit = 4

  init(_ node: inout LocalNode) {
    roundAt = node.clock.advanced(by: node.random.below(max(1, node.interval)))
  }

  var nextDue: Instant { min(roundAt, earlyAt) }
}

// MARK: Rounds

extension Heartbeats {
  /// Begins a round; the next one comes an interval later, or a tenth more or less.
  mutating func beginRound(_ node: inout LocalNode) {
    let jitter = node.interval / 10
    roundAt = node.clock.advanced(by: node.interval - jitter + node.random.below(2 * jitter + 1))
    roundCount += 1
    earlyCount = 0
  }

  mutating func noteMemberCount(_ count: Int) { countAtRound = count }

  /// Lets the round begin now, as the process did not run when it was due.
  mutating func makeUp(at time: Instant) { roundAt = time }

  /// Tells all that are to hear this node in each round, and others from time to time.
  mutating func beat(to observers: [MemberKey], lossAt: Instant?, _ node: inout LocalNode) {
    Self.send(to: observers, isScheduled: true, &node)
    if roundCount % 4 == 0 { Self.sendToRandomMember(&node) }
    if let lossAt { Self.sendToSurvivor(heardSince: lossAt, &node) }
  }

  private static func send(
    to observers: [MemberKey],
    isScheduled: Bool,
    _ node: inout LocalNode
  ) {
    for observer in observers {
      guard let slot = node.members.slot(of: observer) else { continue }
      send(to: node.members.endpoint(inSlot: slot), isScheduled: isScheduled, &node)
    }
  }

  private static func sendToRandomMember(_ node: inout LocalNode) {
    guard let slot = node.randomLiveMember() else { return }
    send(to: node.members.endpoint(inSlot: slot), &node)
  }

  /// Where many are being lost, the observers may be among them: those who are known to live are to
  /// compare what they hold all the same.
  private static func sendToSurvivor(heardSince lossAt: Instant, _ node: inout LocalNode) {
    let survivors = (0..<node.members.count).filter { slot in
      node.members.heardAt(slot) >= lossAt && node.members.isLive(slot)
        && node.members.key(inSlot: slot) != node.key
    }
    guard !survivors.isEmpty else { return }
    let slot = survivors[node.random.index(survivors.count)]
    send(to: node.members.endpoint(inSlot: slot), isScheduled: true, &node)
  }

  static func send(
    to target: Endpoint,
    isScheduled: Bool = false,
    _ node: inout LocalNode
  ) {
    node.metrics.heartbeatsOut += 1
    let heartbeat = Heartbeat(
      fingerprint: node.members.fingerprint,
      memberCount: node.members.count,
      isScheduled: isScheduled
    )
    node.send(.heartbeat, to: target) { heartbeat.write(to: &$0) }
  }
}

// MARK: Updates

extension Heartbeats {
  /// Lets others hear soon that there is something new: within `milliseconds`, at most four times
  /// a round, and not while more is said than heartbeats should add to.
  ///
  /// Where packets are lost, one time is not enough for those whom the update has not reached.
  mutating func hasten(
    within milliseconds: UInt64?,
    isLossy: Bool,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    earlyRepeats = isLossy ? 2 : 0
    planEarly(within: milliseconds, isFlooded: isFlooded, &node)
  }

  private mutating func planEarly(
    within milliseconds: UInt64? = nil,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    guard !node.isSilent, !isFlooded, earlyCount < Self.earlyLimit,
      node.members.count > 1 || !seeds.isEmpty
    else { return }
    let range = milliseconds.map { 1_000_000...($0 * 1_000_000) } ?? 20_000_000...60_000_000
    let delay = node.random.number(in: range)
    earlyAt = min(earlyAt, node.clock.advanced(by: min(delay, node.interval)))
  }

  mutating func beatEarly(
    to observers: [MemberKey],
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    earlyAt = .never
    earlyCount += 1
    if earlyRepeats > 0 {
      earlyRepeats -= 1
      planEarly(isFlooded: isFlooded, &node)
    }
    Self.send(to: observers, isScheduled: false, &node)
    Self.sendToRandomMember(&node)
  }

  /// Says nothing more early.
  mutating func fallSilent() { earlyAt = .never }
}

// MARK: Those that may come back

extension Heartbeats {
  mutating func addSeeds(_ endpoints: [Endpoint], _ node: inout LocalNode) {
    for seed in endpoints where seed != node.endpoint && !seeds.contains(seed) {
      if seeds.count >= node.configuration.seedLimit { seeds.removeFirst() }
      seeds.append(seed)
    }
  }

  mutating func removeSeeds(where isGone: (Endpoint) -> Bool) {
    seeds.removeAll(where: isGone)
  }

  /// Contacts, every other round, one of those that may come back: a member that is down, a seed
  /// that is no live member's address, or one that has a tombstone.
  mutating func contactLost(_ node: inout LocalNode) {
    guard roundCount % 2 == 0, node.phase == .active else { return }
    updateLost(node.members)
    // Every other turn is for those with a tombstone, so that neither waits for all of the others.
    if lost.isEmpty || roundCount % 4 == 0,
      let former = node.tombstones.nextContact(now: node.clock, random: &node.random)
    {
      Self.send(to: former, &node)
    } else if !lost.isEmpty {
      lostCursor = (lostCursor + 1) % lost.count
      Self.send(to: lost[lostCursor], &node)
    }
  }

  /// Works out anew who may come back, where an address or a status has changed since: an idle
  /// cluster spends nothing on it.
  private mutating func updateLost(_ members: MemberTable) {
    guard lostAsOf != members.addressChanges else { return }
    lostAsOf = members.addressChanges
    lost = []
    if members.liveCount < members.count {
      members.forEachSlot(at: 0..<members.count) { slot in
        if members.isDown(slot) { lost.append(members.endpoint(inSlot: slot)) }
        return true
      }
    }
    guard !seeds.isEmpty else { return }
    // A set of the few seeds: one of all members would cost more than all else of a round.
    var unknown = Set(seeds).subtracting(lost)
    for slot in 0..<members.count where !unknown.isEmpty && members.isLive(slot) {
      unknown.remove(members.endpoint(inSlot: slot))
    }
    for seed in seeds where unknown.contains(seed) { lost.append(seed) }
  }
}
