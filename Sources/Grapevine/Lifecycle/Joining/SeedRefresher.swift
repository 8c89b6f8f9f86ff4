import GrapevineCore
import GrapevineTransport

/// Periodically resolves a node's seeds and host names, and joins endpoints that have no live
/// member.
///
/// This heals partitions, and reconnects a node that was isolated until all other members expired.
/// When no name resolves to an endpoint any more, the endpoint is dropped, because it may now
/// belong to an unrelated host. The background thread starts as soon as there is a seed or a host
/// name.
final class SeedRefresher: Sendable {
  /// The maximum number of unknown endpoints contacted per round.
  ///
  /// The limit applies separately to literal IP addresses and to addresses resolved from host
  /// names.
  private static var contactLimit: Int { 16 }
  /// The number of rounds after which a node that is still alone logs a warning.
  ///
  /// The delay gives nodes that start together a few seconds to find each other.
  private static var roundsBeforeWarning: Int { 3 }

  /// The longest back-off, in intervals, while the node's work waits for the seeds.
  private static var waitingBackoffLimit: Int { 4 }

  /// The addresses to resolve in one round.
  private struct Addresses {
    /// The result of the `seeds` closure; nil if there is no closure or it returned nothing.
    var provided: Set<PeerAddress>?
    /// The union of `provided`, the configured seed addresses and the host names.
    var all: Set<PeerAddress>

    /// The IP addresses in `all`, which need no resolution.
    var literal: Set<Endpoint> {
      Set(all.compactMap { if case .endpoint(let endpoint) = $0 { endpoint } else { nil } })
    }
  }

  private enum WakeReason {
    case due
    case peerWasLost
    case stopped
  }

  let firstContact: FirstContact = FirstContact()
  private let seeds: (@Sendable () -> [String])?
  /// The fixed seeds from the configuration, already validated.
  private let seedAddresses: [String]
  /// The interval between rounds while a peer is live, and the maximum back-off otherwise.
  private let maximumInterval: Duration
  private let minimumInterval: Duration
  /// The maximum number of host names remembered; the oldest is evicted first.
  private let nameLimit: Int
  private let resolver: Resolver
  private let log: NodeLog
  private let state = Locked(State())

  init(
    seeds: (@Sendable () -> [String])?,
    seedAddresses: [String],
    maximumInterval: Duration,
    minimumInterval: Duration,
    nameLimit: Int,
    resolver: Resolver,
    log: NodeLog
  ) {
    self.seeds = seeds
    self.seedAddresses = seedAddresses
    self.maximumInterval = maximumInterval
    self.minimumInterval = min(minimumInterval, maximumInterval)
    self.nameLimit = nameLimit
    self.resolver = resolver
    self.log = log
    // The status page answers probes before `start`.
    if hasSeeds { firstContact.beginAttempt() }
  }
}

extension SeedRefresher {
  /// Attaches to the node, and starts the thread if there are seeds.
  func start(runtime: NodeRuntime, hub: NodeHub) throws(SystemError) {
    let port = runtime.boundEndpoint.port
    let configured = Set(seedAddresses.compactMap { PeerAddress($0, defaultPort: port) })
    state.withLock { state in
      state.node = (runtime, hub)
      state.configured = configured
    }
    if hasSeeds { try startThread() }
  }

  var hasSeeds: Bool { seeds != nil || !seedAddresses.isEmpty }

  var failures: [AddressFailure] {
    state.withLock { $0.failures.values.sorted { $0.address < $1.address } }
  }

  /// Adds the addresses of a join to the seeds, so that the node founds no cluster without them.
  func add(_ addresses: [String], _ runtime: NodeRuntime) {
    guard !addresses.isEmpty else { return }
    runtime.withEngine { $0.beginSearch(now: $1) }
    for text in addresses {
      switch PeerAddress(text, defaultPort: runtime.boundEndpoint.port) {
      case .endpoint(let endpoint)?: pin(endpoint)
      case let name?: addHostName(name)
      case nil: break
      }
    }
    publishSeeds()
  }

  /// Tells the engine the current addresses of all seeds.
  private func publishSeeds() {
    guard let (runtime, _) = state.withLock({ $0.node }) else { return }
    let (bound, own) = (runtime.boundEndpoint, runtime.advertisedEndpoint)
    runtime.withEngine { engine, now in
      guard engine.connectivity(now: now) == .searching else { return }
      // Read under the engine's lock, so that an older list never follows a newer one.
      let (endpoints, isComplete) = state.withLock { $0.seedList(needsProvided: seeds != nil) }
      engine.setSeeds(endpoints.map { $0 == bound ? own : $0 }, isComplete: isComplete, now: now)
    }
  }

  /// Adds a host name to resolve periodically.
  private func addHostName(_ name: PeerAddress) {
    state.withLock { state in
      guard !state.hostNames.contains(name) else { return }
      if state.hostNames.count == nameLimit { state.hostNames.removeFirst() }
      state.hostNames.append(name)
    }
    do {
      try startThread()
    } catch {
      log.write(.error, "could not start the thread that resolves seeds", ["reason": "\(error)"])
    }
  }

  /// Records the endpoints that `join` resolved a host name to.
  func recordResolved(_ endpoints: [Endpoint], of name: PeerAddress) {
    state.withLock { $0.resolved[name, default: []].formUnion(endpoints) }
    publishSeeds()
  }

  /// Pins a literal endpoint that was passed to `join`, so that it stays a seed.
  private func pin(_ endpoint: Endpoint) {
    state.withLock { state in
      if state.pinned.count < nameLimit { state.pinned.insert(endpoint) }
    }
  }

  /// Wakes the thread after a peer left or went down, since the node may now be alone.
  func handlePeerLoss() {
    state.withLockNotifying { $0.peerWasLost = true }
  }

  /// Stops the thread as soon as any running call to the `seeds` closure or the resolver returns.
  func stop() {
    state.withLockNotifying { state in
      state.isStopped = true
      state.node = nil
    }
    firstContact.end()
  }

  private func startThread() throws(SystemError) {
    let mustStart = state.withLock { state in
      guard !state.isRunning, !state.isStopped else { return false }
      state.isRunning = true
      return true
    }
    guard mustStart else { return }
    do {
      try NativeThread.start(name: "grapevine-seeds") { self.run() }
    } catch {
      state.withLock { $0.isRunning = false }
      throw error
    }
  }
}

// MARK: Background thread
extension SeedRefresher {
  private func run() {
    var lastRound = MonotonicClock.now()
    var backoff = minimumInterval
    var roundsAlone = 0
    var hasWarned = false
    var isFirst = hasSeeds
    let warnsAt = lastRound + minimumInterval * 2
    var reported: SearchObstacle?
    defer { firstContact.end() }
    // Delay the first round if there are no seeds. In that case `join` started this thread, and is
    // already resolving the host name.
    var due = hasSeeds ? lastRound : lastRound + backoff
    while true {
      switch waitUntil(due) {
      case .stopped:
        return
      case .peerWasLost:
        guard isAlone else { continue }
        // A seed may have started and joined since its failure, without a round in between.
        state.withLock { $0.failures = [:] }
        backoff = minimumInterval
        due = min(due, lastRound + backoff)
      case .due:
        guard isActive else { return }
        if isAlone {
          roundsAlone += 1
          hasWarned = hasWarned || roundsAlone >= Self.roundsBeforeWarning && warnOfFailingSeeds()
        } else {
          (roundsAlone, hasWarned) = (0, false)
          if obstacle == nil { state.withLock { $0.failures = [:] } }
        }
        if lastRound >= warnsAt, let obstacle, obstacle != reported {
          reported = obstacle
          log.report(
            .init(.alone),
            .lasting,
            .warning,
            "this node waits until it has found its cluster",
            ["reason": ([obstacle.rawValue] + failures.map(\.description)).joined(separator: "; ")]
          ) { engine, _ in engine.searchObstacle != nil }
        }
        contactUnknown(reportingTo: isFirst ? firstContact : nil)
        isFirst = false
        lastRound = MonotonicClock.now()
        due = lastRound + jittered(isAlone || obstacle != nil ? backoff : maximumInterval)
        backoff = isAlone ? min(backoff * 2, maximumInterval) : minimumInterval
        if obstacle != nil { backoff = min(backoff, minimumInterval * Self.waitingBackoffLimit) }
      }
    }
  }

  private func waitUntil(_ due: Instant) -> WakeReason {
    let limit = Duration(due.since(MonotonicClock.now()))
    return state.wait(atMost: limit) { state in
      if state.isStopped { return .stopped }
      guard state.peerWasLost else { return nil }
      state.peerWasLost = false
      return .peerWasLost
    } ?? .due
  }

  /// Adds ±10 % jitter to an interval, so that nodes that started together drift apart.
  private func jittered(_ interval: Duration) -> Duration {
    interval * Int.random(in: 90...110) / 100
  }

  private var isAlone: Bool {
    guard let (runtime, _) = state.withLock({ $0.node }) else { return false }
    return runtime.inspectEngine { engine, _ in engine.liveMemberCount } <= 1
  }

  /// Why the node's work waits for the seeds; nil if it doesn't.
  private var obstacle: SearchObstacle? {
    state.withLock { $0.node }?.runtime.inspectEngine { engine, _ in
      engine.configuration.stopsInMinority ? engine.searchObstacle : nil
    }
  }

  /// Whether the node should still join others; false once it has left, lost its name or closed.
  private var isActive: Bool {
    state.withLock { $0.node }?.hub.status == .active
  }

  /// Logs one warning that lists all failing seeds; returns whether it logged.
  ///
  /// A single failure doesn't merit a warning, because the seed is retried.
  private func warnOfFailingSeeds() -> Bool {
    let failures = failures
    guard hasSeeds, !failures.isEmpty else { return false }
    log.reportAlone(failures)
    return true
  }

  private func contactUnknown(reportingTo contact: FirstContact?) {
    defer { contact?.endAttempt() }
    var faulty: Set<String> = []
    let addresses = gatherAddresses(faulty: &faulty)
    // Contact literal addresses first, so that slow name resolution doesn't delay them.
    contactUnknown(among: addresses.literal, contact)
    let resolution = Resolution(
      provided: addresses.provided,
      endpoints: endpoints(of: addresses.all, faulty: &faulty)
    )
    log.problems.end { $0.kind == .seed && !faulty.contains($0.subject) }
    guard let (runtime, _) = state.withLock({ $0.node }) else { return }
    let stale = state.withLock { $0.apply(resolution) }
    if !stale.isEmpty { runtime.withEngine { engine, now in engine.removeSeeds(stale, now: now) } }
    publishSeeds()
    contactUnknown(among: resolution.all.subtracting(addresses.literal), contact)
  }

  private func contactUnknown(among endpoints: Set<Endpoint>, _ contact: FirstContact?) {
    guard !endpoints.isEmpty, let (runtime, hub) = state.withLock({ $0.node }) else { return }
    let members = runtime.members(withEntries: false)
    let live = members.filter(\.isLive).map(\.address)
    let known = state.withLock { $0.excludedEndpoints(at: MonotonicClock.now()) }
      .union(live + [runtime.boundEndpoint])
    // Endpoints beyond the limit get their chance in a later round's random sample.
    for endpoint in endpoints.subtracting(known).shuffled().prefix(Self.contactLimit) {
      state.withLock { _ = $0.inFlight.insert(endpoint) }
      contact?.beginAttempt()
      runtime.withEngine { engine, now in
        let ticket = engine.join(endpoint, now: now)
        let handler = RequestTable.Handler { event in
          guard case .joinFinished(_, let outcome)? = event else { return }
          self.handleJoinOutcome(endpoint, outcome)
          let hasJoined = if case .joined = outcome { true } else { false }
          contact?.endAttempt(hasJoined: hasJoined)
        }
        hub.requests.register(.join(ticket), handler)
      }
    }
  }

  private func handleJoinOutcome(_ endpoint: Endpoint, _ outcome: JoinOutcome) {
    let isNewForeignEndpoint = state.withLock { state in
      state.inFlight.remove(endpoint)
      if outcome == .isSelf {
        state.selfEndpoints[endpoint] = MonotonicClock.now() + maximumInterval
      }
      guard outcome == .failed(.wrongLabel), state.foreignEndpoints.count < nameLimit else {
        return false
      }
      return state.foreignEndpoints.insert(endpoint).inserted
    }
    var attempt = JoinAttempt(address: endpoint.description)
    attempt.add(outcome, of: endpoint, isLate: false)
    state.withLock { state in
      guard state.failures[endpoint] != nil || state.failures.count < nameLimit else { return }
      state.failures[endpoint] = attempt.failures.first
    }
    for failure in attempt.failures where failure.reason != .notJoined(.closed) {
      // Warn once about a label mismatch, or the node would stay alone with no explanation.
      log.write(isNewForeignEndpoint ? .warning : .debug, failure)
    }
  }

  /// Calls the `seeds` closure, which may block, and adds the configured addresses and host names.
  private func gatherAddresses(faulty: inout Set<String>) -> Addresses {
    let texts = seeds?() ?? []
    let (node, known) = state.withLock { ($0.node, $0.configured.union($0.hostNames)) }
    guard let port = node?.runtime.boundEndpoint.port else {
      return Addresses(provided: nil, all: [])
    }
    var provided: Set<PeerAddress> = []
    for text in texts {
      do throws(AddressProblem) {
        try provided.insert(PeerAddress.parse(text, defaultPort: port))
      } catch {
        faulty.insert(text)
        log.report(
          .init(.seed, text),
          .stuck,
          .warning,
          "a seed is not an address",
          ["seed": text, "reason": error.description]
        )
      }
    }
    return Addresses(provided: texts.isEmpty ? nil : provided, all: provided.union(known))
  }

  /// Resolves all host names concurrently, and blocks until all lookups have finished.
  private func endpoints(
    of addresses: Set<PeerAddress>,
    faulty: inout Set<String>
  ) -> [PeerAddress: Set<Endpoint>] {
    var endpoints: [PeerAddress: Set<Endpoint>] = [:]
    var nameCount = 0
    let answers = Locked<[(PeerAddress, Resolver.Answer)]>([])
    for address in addresses {
      switch address {
      case .endpoint(let endpoint): endpoints[address] = [endpoint]
      case .host(let host, let port):
        nameCount += 1
        resolver.resolve(host, port: port) { answer in
          answers.withLockNotifying { $0.append((address, answer)) }
        }
      }
    }
    // A waiting node looks up its names more often than anybody wants to read about it.
    let isRepeated = obstacle == .unresolved
    for (name, answer) in answers.wait(until: { $0.count == nameCount ? $0 : nil }) {
      switch answer {
      case .success(let found): endpoints[name] = Set(found)
      case .failure(let error):
        faulty.insert(error.host)
        log.report(
          .init(.seed, error.host),
          .lasting,
          isRepeated ? .debug : .warning,
          "a name does not resolve",
          ["reason": "\(error)"]
        )
      }
    }
    return endpoints
  }
}
