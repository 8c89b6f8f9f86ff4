/// Decides whom a node dials and when, when it warns, and when it may go on alone.
///
/// - Rounds contact the ``SeedList`` in the background, with back-off.
/// - A ``JoinCall`` contacts the addresses of one call, and decides its result.
/// - The ``SeedSearch`` decides when the node has found its cluster, or may found one.
///
/// The engine carries out the ``JoinSteps``, and its driver each ``JoinAction``. After an input,
/// the engine calls ``advance(waitedForNameAt:_:)``.
struct Joining: Sendable {
  /// The node's first attempts to join, until it has its seeds' state or they have failed.
  private enum FirstContact: Hashable {
    case notBegun
    case running(until: Instant)
    case over
  }

  var seeds: SeedList = SeedList()
  var rounds: SeedRounds = SeedRounds()
  var search: SeedSearch = SeedSearch()
  var steps: JoinSteps = JoinSteps()
  private var calls: [JoinCall] = []
  private var firstContact: FirstContact = .notBegun
  private var stateWait: StateWait?
  private var awaitsPeers: Bool = false
  /// Whether the rounds count on a live peer, and must hurry when the last one goes.
  private var hadPeer: Bool = false
  var dueAt: Instant = .never

  /// How long the other addresses get after the first one has answered.
  static var gracePeriod: Duration { .milliseconds(400) }

  var isInFirstContact: Bool { if case .running = firstContact { true } else { false } }

  @inline(__always)
  func nextDue(_ node: borrowing LocalNode) -> Instant {
    hadPeer && node.livePeerCount == 0 || stateWait?.isOutdated(node) == true ? node.clock : dueAt
  }

  /// Returns whether the program has asked for a dial by calling `join`.
  func isExplicit(_ dial: Dial) -> Bool { calls.contains { $0.isExplicit(dial) } }

  /// The port of an address that has none.
  func defaultPort(_ node: LocalNode) -> UInt16 { (seeds.bound ?? node.endpoint).port }
}

// MARK: Inputs
extension Joining {
  mutating func start(_ settings: SeedSettings, _ node: LocalNode) {
    (seeds.bound, rounds.interval) = (settings.boundEndpoint, settings.interval)
    let port = defaultPort(node)
    seeds.configured = settings.addresses.compactMap { PeerAddress($0, defaultPort: port) }
    seeds.provided = settings.hasSource ? [] : nil
    guard seeds.isConfigured else { return }
    startRounds(node)
    (firstContact, dueAt) = (.running(until: .never), node.clock)
  }

  mutating func beginCall(
    _ addresses: [String],
    _ mode: JoinMode,
    timeout: Duration?,
    _ node: inout LocalNode
  ) -> JoinTicket {
    let (port, limit) = (defaultPort(node), node.configuration.seedLimit)
    seeds.update(&steps) { seeds in
      for address in addresses.compactMap({ PeerAddress($0, defaultPort: port) }) {
        seeds.add(address, limit: limit)
      }
    }
    if !addresses.isEmpty { seeds.isKnown = true }
    if !seeds.hostNames.isEmpty { startRounds(node) }
    if firstContact == .notBegun, node.livePeerCount == 0 { firstContact = .running(until: .never) }
    let ticket = JoinTicket(rawValue: node.outbox.nextTicket())
    calls.append(JoinCall(ticket, addresses, mode, timeout: timeout, now: node.clock))
    return ticket
  }

  mutating func cancelCall(_ ticket: JoinTicket, _ node: inout LocalNode) {
    guard let index = calls.firstIndex(where: { $0.ticket == ticket }) else { return }
    calls[index].cancel(&steps, &node)
  }

  /// Takes the answer to a look-up; a name that fails to resolve keeps its previous endpoints.
  mutating func handle(_ answer: LookUpAnswer, for name: PeerAddress, _ node: inout LocalNode) {
    steps.lookUps.remove(name)
    if case .found(let endpoints) = answer {
      seeds.update(&steps) { $0.resolved[name] = endpoints }
    }
    var steps = steps
    for index in calls.indices {
      calls[index].updateAttempts(&node) { $0.handle(answer, for: name, &steps, &$1) }
    }
    self.steps = steps
    handleInRound(answer, for: name, &node)
  }

  mutating func handle(_ outcome: JoinOutcome, of dial: Dial, _ node: inout LocalNode) {
    guard rounds.hasStarted || seeds.isKnown else { return }
    // A cancelled dial doesn't take back a refusal.
    if outcome != .failed(.closed) || seeds.contacts[dial.endpoint]?.outcome == nil {
      seeds.contacts[dial.endpoint, default: SeedList.Contact()].outcome = outcome
    }
    if case .joined = outcome, firstContact == .running(until: .never) {
      firstContact = .running(until: node.clock + Self.gracePeriod)
    }
    for index in calls.indices {
      calls[index].updateAttempts(&node) { attempt, _ in attempt.handle(outcome, of: dial) }
    }
    handleInRound(outcome, of: dial, &node)
    dueAt = node.clock
  }

  /// Handles a member that has joined or come back.
  mutating func handleNewPeer(now: Instant) {
    if search.isActive || isInFirstContact || rounds.hasStarted && !hadPeer { dueAt = now }
  }

  /// Handles the node's leave, or the loss of its name.
  mutating func handleEnd(now: Instant) {
    if isInFirstContact || !calls.isEmpty { dueAt = now }
  }

  mutating func handleHello(of peer: MemberKey, _ signal: Signal?, now: Instant) {
    guard search.isActive else { return }
    search.recordHello(of: peer, signal)
    dueAt = now
  }

  mutating func advance(waitedForNameAt: Instant?, _ node: inout LocalNode) {
    if hadPeer, node.livePeerCount == 0 { hurryRounds(node) }
    hadPeer = rounds.hasStarted && node.livePeerCount > 0
    if node.clock >= rounds.dueAt { beginRound(&node) }
    dueAt = min(rounds.dueAt, search.advance(seeds, &node))
    let situation = JoinCall.Situation(
      obstacle: search.obstacle(seeds, node),
      waitedForNameAt: waitedForNameAt
    )
    let port = defaultPort(node)
    for index in calls.indices {
      calls[index].advance(situation, defaultPort: port, &steps, &node)
      dueAt = min(dueAt, calls[index].nextDue)
    }
    calls.removeAll(where: \.isOver)
    guard case .running(let until) = firstContact else { return }
    if node.phase == .active, let time = continueFirstContact(until: until, &node) {
      dueAt = min(dueAt, time)
    } else {
      (firstContact, stateWait) = (.over, nil)
      node.emit(.joining(.endFirstContact))
      acceptPacketAnswers(&node)
    }
  }

  /// Lets the calls count each member that has answered in packets while its dial gets no answer.
  private mutating func acceptPacketAnswers(_ node: inout LocalNode) {
    for session in node.streams where session.phase == .connecting && node.phase == .active {
      let heard = node.members.recentlyHeard(since: session.progressAt)
      guard let ticket = session.owner.joinTicket,
        let slot = heard.first(where: { node.members.endpoint(inSlot: $0) == session.endpoint })
      else { continue }
      let (dial, id) = (
        Dial(ticket: ticket, endpoint: session.endpoint), node.members.id(inSlot: slot)
      )
      for index in calls.indices {
        calls[index].updateAttempts(&node) { attempt, _ in attempt.handle(.joined(id), of: dial) }
      }
      dueAt = node.clock
    }
  }

  /// Returns when to check the first contact again, or nil if it is over.
  private mutating func continueFirstContact(until: Instant, _ node: inout LocalNode) -> Instant? {
    if stateWait == nil {
      var until = until
      // Without TCP, a seed answers only in packets.
      if until == .never,
        seeds.endpoints.contains(where: {
          $0 != node.endpoint && node.members.liveCount(at: $0) ?? 0 > 0
        })
      {
        until = node.clock + Self.gracePeriod
        firstContact = .running(until: until)
      }
      let isTrying =
        seeds.isConfigured && rounds.isInFirstRound || rounds.hasFirstDial
        || calls.contains(where: \.isTrying)
      if isTrying, node.clock < until { return until }
      if node.streams.contains(where: { $0.owner.joinTicket != nil && $0.phase == .exchanging }) {
        return .never
      }
      if let time = awaitPeers(&node) { return time }
      stateWait = StateWait(node)
    }
    return stateWait?.advance(node)
  }

  /// Waits for seeds that are newcomers too, and then asks a member of the cluster for its state.
  private mutating func awaitPeers(_ node: inout LocalNode) -> Instant? {
    let deadline = node.startedAt + node.configuration.streamTimeout
    let hasWaited = awaitsPeers
    awaitsPeers = node.clock < deadline && search.awaitsPeers(seeds, node)
    guard !awaitsPeers else { return deadline }
    guard hasWaited, let slot = search.finder.flatMap({ node.members.slot(of: $0) }) else {
      return nil
    }
    dial(node.members.endpoint(inSlot: slot), isFirstContact: true, &node)
    firstContact = .running(until: node.clock + Self.gracePeriod)
    return node.clock + Self.gracePeriod
  }
}

/// The seeds that a node has from its start.
package struct SeedSettings: Sendable {
  package var addresses: [String] = []
  /// Whether the driver has a source of further seeds, which ``JoinAction/listSeeds`` asks.
  package var hasSource: Bool = false
  package var interval: Duration = .seconds(30)
  /// The address of the node's sockets; nil if it is the advertised one.
  package var boundEndpoint: Endpoint?

  package init(addresses: [String]) { self.addresses = addresses }
}
