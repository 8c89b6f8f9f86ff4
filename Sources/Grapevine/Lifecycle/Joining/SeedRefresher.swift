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

  fileprivate struct State {
    /// The host names passed to `join`, oldest first.
    var hostNames: [PeerAddress] = []
    /// The configuration's `seedAddresses`, parsed.
    var configured: Set<PeerAddress> = []
    /// The last non-empty result of the `seeds` closure.
    var provided: Set<PeerAddress> = []
    /// The endpoints of each name and seed, from its last successful resolution.
    var resolved: [PeerAddress: Set<Endpoint>] = [:]
    /// Literal endpoints passed to `join`, which are never removed from the engine's seeds.
    var pinned: Set<Endpoint> = []
    /// Endpoints at which the node reached itself, each with the time of its next retry.
    ///
    /// They are retried because another node may answer at a shared address.
    var selfEndpoints: [Endpoint: Instant] = [:]
    /// Endpoints at which a node of another cluster answered, kept to warn only once per endpoint.
    var foreignEndpoints: Set<Endpoint> = []
    /// The last failure at each endpoint; cleared when a peer is live.
    var failures: [Endpoint: AddressFailure] = [:]
    /// Endpoints with a join in progress.
    ///
    /// Rounds skip them, so that retries to a silent endpoint can't use up all streams.
    var inFlight: Set<Endpoint> = []
    var node: (runtime: NodeRuntime, hub: NodeHub)?
    var isRunning = false
    var peerWasLost = false
    var isStopped = false
  }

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

  /// The result of resolving the seeds and host names in one round.
  fileprivate struct Resolution {
    /// The result of the `seeds` closure; nil if there is no closure or it returned nothing.
    var provided: Set<PeerAddress>?
    /// The endpoints of each address; names that failed to resolve are omitted.
    var endpoints: [PeerAddress: Set<Endpoint>] = [:]

    var all: Set<Endpoint> { endpoints.values.reduce(into: []) { $0.formUnion($1) } }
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

  private var hasSeeds: Bool { seeds != nil || !seedAddresses.isEmpty }

  /// Adds a host name to resolve periodically.
  func addHostName(_ name: PeerAddress) {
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
  }

  /// Pins a literal endpoint that was passed to `join`, so that it stays a seed.
  func pin(_ endpoint: Endpoint) {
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
        backoff = minimumInterval
        due = min(due, lastRound + backoff)
      case .due:
        guard isActive else { return }
        if isAlone {
          roundsAlone += 1
          hasWarned = hasWarned || roundsAlone >= Self.roundsBeforeWarning && warnOfFailingSeeds()
        } else {
          (roundsAlone, hasWarned) = (0, false)
          state.withLock { $0.failures = [:] }
        }
        contactUnknown(reportingTo: isFirst ? firstContact : nil)
        isFirst = false
        lastRound = MonotonicClock.now()
        due = lastRound + jittered(isAlone ? backoff : maximumInterval)
        backoff = isAlone ? min(backoff * 2, maximumInterval) : minimumInterval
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

  /// Whether the node should still join others; false once it has left, lost its name or closed.
  private var isActive: Bool {
    state.withLock { $0.node }?.hub.status == .active
  }

  /// Logs one warning that lists all failing seeds; returns whether it logged.
  ///
  /// A single failure doesn't merit a warning, because the seed is retried.
  private func warnOfFailingSeeds() -> Bool {
    let failures = state.withLock { $0.failures.values.map(\.description).sorted() }
    guard hasSeeds, !failures.isEmpty else { return false }
    log.write(
      .warning,
      "no other node answers: this node is alone and keeps trying",
      ["addresses": failures.joined(separator: "; ")]
    )
    return true
  }

  private func contactUnknown(reportingTo contact: FirstContact?) {
    defer { contact?.endAttempt() }
    let addresses = gatherAddresses()
    // Contact literal addresses first, so that slow name resolution doesn't delay them.
    contactUnknown(among: addresses.literal, contact)
    let resolution = Resolution(
      provided: addresses.provided,
      endpoints: endpoints(of: addresses.all)
    )
    guard let (runtime, _) = state.withLock({ $0.node }) else { return }
    let stale = state.withLock { $0.apply(resolution) }
    if !stale.isEmpty { runtime.withEngine { engine, now in engine.removeSeeds(stale, now: now) } }
    contactUnknown(among: resolution.all.subtracting(addresses.literal), contact)
  }

  private func contactUnknown(among endpoints: Set<Endpoint>, _ contact: FirstContact?) {
    guard !endpoints.isEmpty, let (runtime, hub) = state.withLock({ $0.node }) else { return }
    let members = runtime.inspectEngine { engine, now in engine.memberSummaries(now: now) }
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
  private func gatherAddresses() -> Addresses {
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
        log.write(
          .warning,
          "a seed is not an address",
          ["seed": text, "reason": error.description]
        )
      }
    }
    return Addresses(provided: texts.isEmpty ? nil : provided, all: provided.union(known))
  }

  /// Resolves all host names concurrently, and blocks until all lookups have finished.
  private func endpoints(of addresses: Set<PeerAddress>) -> [PeerAddress: Set<Endpoint>] {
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
    for (name, answer) in answers.wait(until: { $0.count == nameCount ? $0 : nil }) {
      switch answer {
      case .success(let found): endpoints[name] = Set(found)
      case .failure(let error):
        log.write(.warning, "a name does not resolve", ["reason": "\(error)"])
      }
    }
    return endpoints
  }
}

extension SeedRefresher.State {
  /// Returns the endpoints to skip for now, because they lead to this node or are being joined.
  fileprivate mutating func excludedEndpoints(at now: Instant) -> Set<Endpoint> {
    selfEndpoints = selfEndpoints.filter { $0.value > now }
    return inFlight.union(selfEndpoints.keys)
  }

  /// Stores a round's results, and returns the endpoints that no seed or name resolves to any more.
  ///
  /// A name that failed to resolve keeps its previous endpoints, and an empty result of the `seeds`
  /// closure keeps the previous seeds. An address that is no longer listed loses its endpoints.
  fileprivate mutating func apply(_ resolution: SeedRefresher.Resolution) -> Set<Endpoint> {
    func allEndpoints() -> Set<Endpoint> { resolved.values.reduce(into: []) { $0.formUnion($1) } }
    let before = allEndpoints()
    if let provided = resolution.provided { self.provided = provided }
    resolved.merge(resolution.endpoints) { _, new in new }
    let current = self.provided.union(configured).union(hostNames)
    resolved = resolved.filter { current.contains($0.key) }
    return before.subtracting(allEndpoints()).subtracting(pinned)
  }
}
