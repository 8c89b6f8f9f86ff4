/// Heartbeats: a few bytes that tell others what this node holds.
///
/// Once an interval one of its observers hears it, a random member now and then, and those that may
/// come back. Where there are updates, a few more heartbeats come early.
struct Heartbeats: Sendable {
  private(set) var roundAt: Instant
  private(set) var roundCount: UInt64 = 0
  /// How many members were known when the round began.
  private(set) var countAtRound = 1
  private(set) var earlyAt = Instant.never
  private var earlyCount = 0
  /// How often the early heartbeats that come next are to be sent again.
  private var earlyRepeats = 0
  /// Updates since the last early heartbeats that no second push has confirmed.
  private var unconfirmedCount = 0
  /// Says that too many packets are lost for the observers to take turns.
  private var isVeryLossy = false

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

  /// Tells the observer whose turn it is, and others from time to time.
  ///
  /// Where many packets or members are being lost, all observers get a heartbeat. With
  /// `reachesFurther` as many go out in any case, as when heartbeats must spread the updates.
  mutating func beat(
    to observers: [MemberKey],
    _ outlook: Outlook,
    reachesFurther: Bool,
    _ node: inout LocalNode
  ) {
    // Two thresholds, so that the pace doesn't change back and forth.
    isVeryLossy = outlook.loses(oneIn: isVeryLossy ? 10 : 6)
    let isInTurn = !isVeryLossy && outlook.lossAt == nil
    let turn = Int(roundCount % UInt64(max(1, observers.count)))
    let told = isInTurn ? observers[turn...].prefix(1) : observers[...]
    Self.send(to: told, isScheduled: true, &node)
    if isInTurn, reachesFurther { Self.sendInPlace(of: observers, &node) }
    if roundCount % (isInTurn && !reachesFurther ? 16 : 4) == 0 { Self.sendToRandomMember(&node) }
    if let lossAt = outlook.lossAt { Self.sendToSurvivor(heardSince: lossAt, &node) }
  }

  /// Sends random members the heartbeats that the other observers don't get.
  ///
  /// The observers keep their rhythm. Nodes that know of no turns would take a mix of short and
  /// long gaps for an unsteady member, and be slow to miss it.
  private static func sendInPlace(of observers: [MemberKey], _ node: inout LocalNode) {
    for slot in node.randomLiveMembers(max(0, observers.count - 1)) {
      let isObserver = observers.contains(node.members.key(inSlot: slot))
      send(to: node.members.endpoint(inSlot: slot), isScheduled: !isObserver, &node)
    }
  }

  private static func send(
    to observers: some Sequence<MemberKey>,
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
    let survivors = node.members.lastHeard(since: lossAt)
    guard !survivors.isEmpty else { return }
    let slot = survivors[node.random.index(survivors.count)]
    send(to: node.members.endpoint(inSlot: slot), isScheduled: true, &node)
  }

  static func send(to target: Endpoint, isScheduled: Bool = false, _ node: inout LocalNode) {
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
    unconfirmedCount += 1
    earlyRepeats = isVeryLossy ? 3 : isLossy ? 2 : 0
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

  /// Records a push that brought nothing new: its update has come along a second tree.
  mutating func recordRepeatedPush() { unconfirmedCount = max(0, unconfirmedCount - 1) }

  /// Sends the early heartbeats.
  ///
  /// Without a sign of loss, one to the first observer is enough: each member is the first observer
  /// of one other. Otherwise all observers and a random member get one.
  mutating func beatEarly(
    to observers: [MemberKey],
    _ outlook: Outlook,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    let suspectsLoss = unconfirmedCount > 0 || outlook.missed > 0 || earlyRepeats > 0
    unconfirmedCount = 0
    earlyAt = .never
    earlyCount += 1
    if earlyRepeats > 0 {
      earlyRepeats -= 1
      planEarly(isFlooded: isFlooded, &node)
    }
    Self.send(to: suspectsLoss ? observers[...] : observers.prefix(1), isScheduled: false, &node)
    if suspectsLoss { Self.sendToRandomMember(&node) }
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
    // Now the table is small, as a rule.
    node.members.watch(seeds + [node.endpoint])
  }

  mutating func removeSeeds(where isGone: (Endpoint) -> Bool) {
    seeds.removeAll(where: isGone)
  }

  /// Contacts, every other round, one of those that may come back: a member that is down, a seed
  /// that is no live member's address, or one that has a tombstone.
  mutating func contactLost(_ node: inout LocalNode) {
    guard roundCount % 2 == 0, node.phase == .active else { return }
    updateLost(&node)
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
  private mutating func updateLost(_ node: inout LocalNode) {
    guard lostAsOf != node.members.addressChanges else { return }
    lostAsOf = node.members.addressChanges
    node.members.watch(seeds + [node.endpoint])
    let members = node.members
    lost = members.departed.filter(members.isDown).map(members.endpoint(inSlot:))
    let ofDown = Set(lost)
    lost += seeds.filter { members.liveCount(at: $0) == 0 && !ofDown.contains($0) }
  }
}
