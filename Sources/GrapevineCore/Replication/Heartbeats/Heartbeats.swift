/// Decides when to send heartbeats, and to which members.
///
/// A heartbeat carries this node's state fingerprint. In each interval, one observer gets a
/// heartbeat. Random members, seed addresses and down members get heartbeats occasionally. After an
/// update, a few extra heartbeats are sent early.
struct Heartbeats: Sendable {
  private(set) var nextRoundAt: Instant
  private(set) var roundCount: UInt64 = 0
  /// The number of known members when the round began.
  private(set) var memberCountAtRoundStart = 1
  private(set) var nextEarlyAt = Instant.never
  private var earlyCount = 0
  /// How many times to repeat the next early heartbeats.
  private var earlyRepeats = 0
  /// The number of updates that have not been confirmed by a duplicate push.
  ///
  /// The count is reset when early heartbeats are sent.
  private var unconfirmedCount = 0
  /// Whether packet loss is too high for round-robin heartbeats.
  private var isVeryLossy = false

  /// The seed addresses, each contacted periodically while there is no live member at that address.
  private(set) var seeds: [Endpoint] = [] { didSet { reconnectTargetsVersion = nil } }
  /// The addresses of down members and unconnected seeds, cached until the table's
  /// `membershipChanges` counter moves.
  private var reconnectTargets: [Endpoint] = []
  private var reconnectTargetsVersion: UInt64?
  /// The round in which `reconnectTargets` last changed.
  private var reconnectTargetsRound: UInt64 = 0
  private var reconnectCursor = 0

  private static let earlyLimit = 4
  /// The number of rounds after which the pause between reconnection attempts grows by two rounds.
  private static let reconnectFadeRounds: UInt64 = 128
  /// The longest pause between reconnection attempts, in pairs of rounds.
  private static let reconnectSpacingLimit: UInt64 = 16

  init(_ node: inout LocalNode) {
    nextRoundAt = node.clock.advanced(by: node.random.time(below: node.interval))
  }

  var nextDue: Instant { min(nextRoundAt, nextEarlyAt) }
}

// MARK: Rounds

extension Heartbeats {
  /// Starts a round, and schedules the next one an interval later with ±10% jitter.
  mutating func beginRound(_ node: inout LocalNode) {
    let jitter = node.interval.tenth
    let delay = node.interval - jitter + node.random.time(in: .zero...2 * jitter)
    nextRoundAt = node.clock.advanced(by: delay)
    roundCount += 1
    earlyCount = 0
  }

  mutating func recordMemberCount(_ count: Int) { memberCountAtRoundStart = count }

  /// Reschedules a round that was missed during a process pause.
  mutating func rescheduleRound(at time: Instant) { nextRoundAt = time }

  /// Sends this round's heartbeats: one to the next observer, and occasionally one to a random
  /// member.
  ///
  /// Under heavy packet loss or mass failure, all observers get a heartbeat.
  ///
  /// Otherwise `widensFanout` sends an extra heartbeat to a random member for each skipped
  /// observer. This is used, for example, when heartbeats have to spread updates in place of
  /// pushes.
  mutating func sendScheduled(
    to observers: [MemberKey],
    _ network: NetworkHealth,
    widensFanout: Bool,
    _ node: inout LocalNode
  ) {
    // Use hysteresis, so that the mode doesn't flip back and forth.
    isVeryLossy = network.lossExceeds(oneIn: isVeryLossy ? 10 : 6)
    let isRoundRobin = !isVeryLossy && network.massFailureStart == nil
    let turn = Int(roundCount % UInt64(max(1, observers.count)))
    let targets = isRoundRobin ? observers[turn...].prefix(1) : observers[...]
    Self.send(to: targets, isScheduled: true, &node)
    if isRoundRobin, widensFanout { Self.sendToRandomMembers(insteadOf: observers, &node) }
    if let relay = node.connections.relayAddress.take() { Self.send(to: relay, &node) }
    if let peer = node.connections.extraPeer.take() {
      Self.send(to: [peer], isScheduled: false, &node)
    } else if roundCount % (isRoundRobin && !widensFanout ? 16 : 4) == 0 {
      Self.sendToRandomMember(&node)
    }
    if let start = network.massFailureStart { Self.sendToSurvivor(heardSince: start, &node) }
  }

  /// Sends one heartbeat to a random member for each observer that is skipped in this round.
  ///
  /// Using random members instead of the skipped observers keeps the observers' schedule regular.
  private static func sendToRandomMembers(insteadOf observers: [MemberKey], _ node: inout LocalNode)
  {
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

  /// Sends a heartbeat to a member that is known to have survived a mass failure.
  ///
  /// The observers may be among the failed members, and the survivors still need to compare their
  /// state.
  private static func sendToSurvivor(heardSince failureStart: Instant, _ node: inout LocalNode) {
    let survivors = node.members.recentlyHeard(since: failureStart)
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
  /// Schedules early heartbeats that announce an update, within `limit` if given.
  ///
  /// They are sent at most four times per round, and never while pushes are flooding the network.
  /// Under packet loss they are repeated, to reach members that missed the update.
  mutating func announceUpdate(
    within limit: TimeAmount?,
    isLossy: Bool,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    unconfirmedCount += 1
    earlyRepeats = isVeryLossy ? 3 : isLossy ? 2 : 0
    scheduleEarly(within: limit, isFlooded: isFlooded, &node)
  }

  private mutating func scheduleEarly(
    within limit: TimeAmount? = nil,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    guard !node.isSuperseded, !isFlooded, earlyCount < Self.earlyLimit,
      node.members.count > 1 || !seeds.isEmpty
    else { return }
    let range = limit.map { .milliseconds(1)...$0 } ?? .milliseconds(20) ... .milliseconds(60)
    let delay = node.random.time(in: range)
    nextEarlyAt = min(nextEarlyAt, node.clock.advanced(by: min(delay, node.interval)))
  }

  /// Records a duplicate push, which confirms that its update also arrived along a second tree.
  mutating func recordRepeatedPush() { unconfirmedCount = max(0, unconfirmedCount - 1) }

  /// Sends the early heartbeats.
  ///
  /// If there is no sign of loss, only the first observer gets a heartbeat. That is enough, because
  /// each member is the first observer of one other member. If loss is suspected, all observers and
  /// a random member get a heartbeat.
  mutating func sendEarly(
    to observers: [MemberKey],
    _ network: NetworkHealth,
    isFlooded: Bool,
    _ node: inout LocalNode
  ) {
    let suspectsLoss = unconfirmedCount > 0 || network.missed > 0 || earlyRepeats > 0
    unconfirmedCount = 0
    nextEarlyAt = .never
    earlyCount += 1
    if earlyRepeats > 0 {
      earlyRepeats -= 1
      scheduleEarly(isFlooded: isFlooded, &node)
    }
    Self.send(to: suspectsLoss ? observers[...] : observers.prefix(1), isScheduled: false, &node)
    if suspectsLoss { Self.sendToRandomMember(&node) }
  }

  /// Cancels the pending early heartbeats.
  mutating func cancelEarly() { nextEarlyAt = .never }
}

// MARK: Seeds and reconnection

extension Heartbeats {
  mutating func addSeeds(_ endpoints: [Endpoint], _ node: inout LocalNode) {
    for seed in endpoints where seed != node.endpoint && !seeds.contains(seed) {
      if seeds.count >= node.configuration.seedLimit { seeds.removeFirst() }
      seeds.append(seed)
    }
    // Start tracking these addresses now, while the member table is usually still small.
    node.members.watch(seeds + [node.endpoint])
  }

  mutating func removeSeeds(where shouldRemove: (Endpoint) -> Bool) {
    seeds.removeAll(where: shouldRemove)
  }

  /// In every other round, sends a heartbeat to one address that may become reachable again.
  ///
  /// The candidates are down members, seed addresses that don't belong to a live member, and lost
  /// members. Attempts become rarer while the candidates stay the same, unless this node is alone.
  mutating func attemptReconnect(_ node: inout LocalNode) {
    guard roundCount % 2 == 0, node.phase == .active else { return }
    updateReconnectTargets(&node)
    let (now, liveCount) = (node.clock, node.members.liveCount)
    let age = liveCount > 1 ? roundCount - reconnectTargetsRound : 0
    let spacing = min(1 + age / Self.reconnectFadeRounds, Self.reconnectSpacingLimit)
    if let lost = node.tombstones.lost.nextContact(
      now: now,
      liveCount: liveCount,
      random: &node.random
    ) {
      Self.send(to: lost, &node)
      Self.syncIfAlone(with: lost, &node)
    } else if !reconnectTargets.isEmpty, roundCount / 2 % spacing == 0 {
      reconnectCursor = (reconnectCursor + 1) % reconnectTargets.count
      Self.send(to: reconnectTargets[reconnectCursor], &node)
      if liveCount == 1, node.members.departed.contains(where: node.members.isDown) {
        Self.syncIfAlone(with: reconnectTargets[reconnectCursor], &node)
      }
    }
  }

  /// In every other round, sends a heartbeat to each seed that has no live member.
  mutating func callMissingSeeds(_ node: inout LocalNode) {
    guard roundCount % 2 == 1 else { return }
    for seed in seeds where node.members.liveCount(at: seed) == 0 { Self.send(to: seed, &node) }
  }

  /// Tries a stream too if this node has lost all its peers, because its UDP may be blocked.
  private static func syncIfAlone(with endpoint: Endpoint, _ node: inout LocalNode) {
    guard node.members.liveCount == 1, node.streams.outboundCount == 0,
      !node.configuration.sendsOverConnections
    else { return }
    _ = node.open(.sync, to: endpoint, for: .antiEntropy)
  }

  /// Rebuilds the reconnect targets if an address or status has changed, so an idle cluster does no
  /// work here.
  private mutating func updateReconnectTargets(_ node: inout LocalNode) {
    guard reconnectTargetsVersion != node.members.membershipChanges else { return }
    reconnectTargetsVersion = node.members.membershipChanges
    node.members.watch(seeds + [node.endpoint])
    let (members, lost) = (node.members, node.tombstones.lost)
    var (likely, others): ([Endpoint], [Endpoint]) = ([], [])
    for slot in members.departed where members.isDown(slot) {
      let endpoint = members.endpoint(inSlot: slot)
      if lost.isSenior(members.key(inSlot: slot)) {
        likely.append(endpoint)
      } else {
        others.append(endpoint)
      }
    }
    let downEndpoints = Set(likely + others)
    likely += seeds.filter { members.liveCount(at: $0) == 0 && !downEndpoints.contains($0) }
    // Give seeds and senior members at least every other turn, however many others have crashed.
    let targets =
      likely.isEmpty || others.count <= likely.count
      ? likely + others : others.indices.flatMap { [likely[$0 % likely.count], others[$0]] }
    if targets != reconnectTargets {
      (reconnectTargets, reconnectTargetsRound) = (targets, roundCount)
    }
  }
}
