/// The schedule and progress of the rounds in which a node contacts its seeds.
struct SeedRounds: Sendable {
  /// The time between rounds while a peer is live, and the longest back-off otherwise.
  var interval: Duration = .seconds(30)
  /// When the next round begins; `never` during a round, and while there is nothing to refresh.
  fileprivate(set) var dueAt: Instant = .never
  fileprivate var startedAt: Instant?
  /// When the last round ended; nil until one has.
  fileprivate var endedAt: Instant?
  fileprivate var backoff: Duration = .zero
  /// The names that the running round waits for.
  fileprivate var awaitedNames: Set<PeerAddress> = []
  /// The seeds that the running round has found malformed or unresolved.
  fileprivate var faultySeeds: Set<String> = []
  fileprivate var dials: [(dial: Dial, isFirstContact: Bool)] = []
  fileprivate var roundsAlone: Int = 0
  fileprivate var hasWarnedAlone: Bool = false
  fileprivate var reportedObstacle: SearchObstacle?

  var hasStarted: Bool { startedAt != nil }

  var isInFirstRound: Bool { endedAt == nil }
  /// Whether a dial of the first contact is still running.
  var hasFirstDial: Bool { dials.contains(where: \.isFirstContact) }
}

// Periodically resolves the seeds, and dials the endpoints that have no live member. This heals
// partitions, and reconnects a node that was isolated until all other members expired.
extension Joining {
  /// The most endpoints that a round dials, for IP addresses and again for host names.
  private static var dialLimit: Int { 16 }
  /// The rounds that a lone node waits before it warns, for nodes that start with it.
  private static var roundsBeforeWarning: Int { 3 }
  /// The longest back-off, in intervals, while the node's work waits for the seeds.
  private static var waitingBackoffLimit: Int { 4 }

  /// Starts the rounds; the first one waits if a call is already resolving the only names.
  mutating func startRounds(_ node: LocalNode) {
    guard !rounds.hasStarted else { return }
    (rounds.startedAt, rounds.backoff) = (node.clock, shortestInterval(node))
    if !seeds.isConfigured { rounds.endedAt = node.clock }
    rounds.dueAt = seeds.isConfigured ? node.clock : node.clock + rounds.backoff
  }

  /// Brings the next round forward, because the node has lost its last peer.
  mutating func hurryRounds(_ node: LocalNode) {
    // A seed may have started and joined since its failure, without a round in between.
    for endpoint in seeds.endpoints { seeds.contacts[endpoint]?.failure = nil }
    rounds.backoff = shortestInterval(node)
    guard rounds.dueAt < .never, let endedAt = rounds.endedAt else { return }
    rounds.dueAt = min(rounds.dueAt, endedAt + rounds.backoff)
  }

  /// Hurries the search, because the node's locks wait for it.
  mutating func beginWaiting(_ node: LocalNode) {
    guard search.isActive, !exchange(&search.isAwaited, with: true) else { return }
    rounds.backoff = shortestInterval(node)
    bringRoundForward(node)
  }

  /// Brings the next round forward if a seed is missing, whose name may lead elsewhere by now.
  mutating func lookUpMissingSeeds(_ node: LocalNode) {
    guard seeds.addresses.count > literalEndpoints.count || seeds.provided != nil else { return }
    let isMissing = seeds.endpoints.contains {
      $0 != seeds.bound && seeds.contacts[$0]?.outcome != .isSelf
        && node.members.liveCount(at: $0) ?? 1 == 0
    }
    if isMissing || !seeds.isComplete { bringRoundForward(node) }
  }

  mutating func bringRoundForward(_ node: LocalNode) {
    guard rounds.dueAt < .never, let endedAt = rounds.endedAt else { return }
    rounds.dueAt = min(rounds.dueAt, max(node.clock, endedAt + shortestInterval(node) * 2))
    dueAt = min(dueAt, rounds.dueAt)
  }

  mutating func beginRound(_ node: inout LocalNode) {
    rounds.dueAt = .never
    guard node.phase == .active else { return }
    warn(&node)
    seeds.provided == nil ? continueRound(with: [], &node) : node.emit(.joining(.listSeeds))
  }

  /// Takes the result of the program's source of seeds; an empty one keeps the previous seeds.
  mutating func continueRound(with texts: [String], _ node: inout LocalNode) {
    var provided: [PeerAddress] = []
    for text in texts {
      do throws(AddressProblem) {
        try provided.append(PeerAddress.parse(text, defaultPort: defaultPort(node)))
      } catch {
        rounds.faultySeeds.insert(text)
        node.emit(.joining(.warnOfMalformedSeed(text, reason: error.description)))
      }
    }
    if !texts.isEmpty { seeds.update(&steps) { $0.provided = provided } }
    // Dial IP addresses first, so that slow look-ups don't delay them.
    dialUnknown(among: literalEndpoints, &node)
    for case .host(let host, let port) in seeds.addresses {
      rounds.awaitedNames.insert(steps.lookUp(host, port: port, &node))
    }
    if rounds.awaitedNames.isEmpty { endRound(&node) }
  }

  mutating func handleInRound(
    _ answer: LookUpAnswer,
    for name: PeerAddress,
    _ node: inout LocalNode
  ) {
    guard rounds.awaitedNames.remove(name) != nil else { return }
    if case .failed(let reason) = answer, case .host(let host, _) = name {
      rounds.faultySeeds.insert(host)
      // A waiting node looks up its names more often than anybody wants to read about it.
      let isRepeated = blockingObstacle(node) == .unresolved
      node.emit(.joining(.warnOfUnresolvedName(host, reason: reason, isRepeated: isRepeated)))
    }
    if rounds.awaitedNames.isEmpty { endRound(&node) }
  }

  /// Records the outcome if the dial is a round's.
  mutating func handleInRound(_ outcome: JoinOutcome, of dial: Dial, _ node: inout LocalNode) {
    guard let index = rounds.dials.firstIndex(where: { $0.dial == dial }) else { return }
    rounds.dials.remove(at: index)
    var contact = seeds.contacts[dial.endpoint] ?? SeedList.Contact()
    defer { seeds.contacts[dial.endpoint] = contact }
    contact.failure = outcome.failure(of: dial.endpoint.description, at: dial.endpoint)
    if outcome == .isSelf { contact.skippedUntil = node.clock + rounds.interval }
    guard let failure = contact.failure, outcome != .failed(.closed) else { return }
    // Warn once about an exclusion, or the node would stay alone with no explanation.
    let exclusions: [JoinFailure] = [.wrongLabel, .otherCluster, .untrustedNetwork, .untrustedHost]
    let isWarning =
      exclusions.contains { outcome == .failed($0) } && !exchange(&contact.hasWarned, with: true)
    node.emit(.joining(.logFailure(failure, isWarning: isWarning)))
  }

  private mutating func endRound(_ node: inout LocalNode) {
    node.emit(.joining(.endSeedWarnings(except: exchange(&rounds.faultySeeds, with: []))))
    let literal = Set(literalEndpoints)
    let named = seeds.addresses.flatMap(seeds.endpoints(of:)).filter { !literal.contains($0) }
    dialUnknown(among: named, &node)
    (seeds.isKnown, rounds.endedAt) = (true, node.clock)
    let (isAlone, isWaiting) = (node.livePeerCount == 0, blockingObstacle(node) != nil)
    let pause = isAlone || isWaiting ? rounds.backoff : rounds.interval
    // The jitter makes nodes that started together drift apart.
    rounds.dueAt = node.clock + pause * (90 + node.random.index(21)) / 100
    let shortest = shortestInterval(node)
    rounds.backoff = isAlone ? min(rounds.backoff * 2, rounds.interval) : shortest
    if isWaiting { rounds.backoff = min(rounds.backoff, shortest * Self.waitingBackoffLimit) }
  }

  /// Dials a random sample of the endpoints that have neither a live member nor a running dial.
  private mutating func dialUnknown(among endpoints: [Endpoint], _ node: inout LocalNode) {
    guard !endpoints.isEmpty, node.phase == .active else { return }
    var known = node.liveEndpoints.union(rounds.dials.map(\.dial.endpoint))
    var unknown = endpoints.filter {
      $0 != seeds.bound && node.clock >= seeds.contacts[$0]?.skippedUntil ?? .zero
        && known.insert($0).inserted
    }
    node.random.shuffle(&unknown)
    for endpoint in unknown.prefix(Self.dialLimit) {
      dial(endpoint, isFirstContact: rounds.isInFirstRound, &node)
    }
  }

  mutating func dial(_ endpoint: Endpoint, isFirstContact: Bool, _ node: inout LocalNode) {
    rounds.dials.append((steps.dial(endpoint, &node), isFirstContact))
  }

  /// Warns once if the seeds keep failing, and once for each reason why the node's work waits.
  private mutating func warn(_ node: inout LocalNode) {
    rounds.roundsAlone = node.livePeerCount == 0 ? rounds.roundsAlone + 1 : 0
    if rounds.roundsAlone < Self.roundsBeforeWarning {
      rounds.hasWarnedAlone = false
    } else if !rounds.hasWarnedAlone, seeds.isConfigured, !seeds.failures.isEmpty {
      rounds.hasWarnedAlone = true
      node.emit(.joining(.warnAlone(seeds.failures, isRepeated: false)))
    }
    guard let startedAt = rounds.startedAt, let endedAt = rounds.endedAt,
      endedAt >= startedAt + shortestInterval(node) * 2,
      let obstacle = blockingObstacle(node), obstacle != rounds.reportedObstacle
    else { return }
    rounds.reportedObstacle = obstacle
    node.emit(.joining(.warnOfSearch(obstacle, seeds.failures)))
  }

  private var literalEndpoints: [Endpoint] {
    seeds.addresses.compactMap { if case .endpoint(let endpoint) = $0 { endpoint } else { nil } }
  }

  private func shortestInterval(_ node: LocalNode) -> Duration {
    min(node.configuration.interval, rounds.interval)
  }

  /// Why the node's work waits for the seeds; nil if it doesn't.
  private func blockingObstacle(_ node: LocalNode) -> SearchObstacle? {
    node.configuration.stopsInMinority || search.isAwaited ? search.obstacle(seeds, node) : nil
  }
}
