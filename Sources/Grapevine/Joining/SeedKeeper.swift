import GrapevineCore
import GrapevineTransport

/// Periodically resolves a node's seeds and host names, and joins endpoints that have no live
/// member.
///
/// This heals partitions, and reconnects a node that was isolated until all other members expired.
/// An endpoint that no name resolves to any more is dropped, because it may now belong to an
/// unrelated host. The thread starts when there is a first seed or host name.
final class SeedKeeper: Sendable {
  /// The maximum number of unknown endpoints contacted per round.
  ///
  /// The limit applies separately to literal addresses and to resolved ones.
  private static var contactLimit: Int { 16 }
  /// The number of rounds after which a node that is still alone logs a warning.
  ///
  /// The delay gives nodes that start together a few seconds to find each other.
  private static var patientRounds: Int { 3 }

  fileprivate struct State {
    /// The host names passed to `join`, oldest first.
    var names: [PeerAddress] = []
    /// The configuration's `seedAddresses`, parsed.
    var listed: Set<PeerAddress> = []
    /// The last non-empty result of the `seeds` closure.
    var told: Set<PeerAddress> = []
    /// The endpoints of each name and seed, from its last successful resolution.
    var found: [PeerAddress: Set<Endpoint>] = [:]
    /// Literal endpoints passed to `join`, which are never removed from the engine's seeds.
    var given: Set<Endpoint> = []
    /// Endpoints at which the node reached itself, each with the time of its next retry.
    ///
    /// They are retried because another node may answer at a shared address.
    var reflecting: [Endpoint: Instant] = [:]
    /// Endpoints at which a node of another cluster answered, so that each is warned about only
    /// once.
    var strangers: Set<Endpoint> = []
    /// The last failure at each endpoint; cleared when a peer is live.
    var failures: [Endpoint: AddressFailure] = [:]
    /// Endpoints with a join in progress, so that retries to a silent one can't use up all streams.
    var underWay: Set<Endpoint> = []
    var node: (runtime: NodeRuntime, hub: NodeHub)?
    var isRunning = false
    var peerWasLost = false
    var isStopped = false
  }

  /// The addresses to resolve in one round.
  private struct Addresses {
    /// The result of the `seeds` closure; nil if there is no closure or it returned nothing.
    var told: Set<PeerAddress>?
    /// The union of `provided`, the configured seed addresses and the host names.
    var all: Set<PeerAddress>

    /// The IP addresses in `all`, which need no resolution.
    var literal: Set<Endpoint> {
      Set(all.compactMap { if case .endpoint(let endpoint) = $0 { endpoint } else { nil } })
    }
  }

  /// The result of resolving the seeds and host names in one round.
  fileprivate struct Finding {
    /// The result of the `seeds` closure; nil if there is no closure or it returned nothing.
    var told: Set<PeerAddress>?
    /// The endpoints of each address; names that failed to resolve are omitted.
    var endpoints: [PeerAddress: Set<Endpoint>] = [:]

    var all: Set<Endpoint> { endpoints.values.reduce(into: []) { $0.formUnion($1) } }
  }

  private enum Wake {
    case due
    case peerWasLost
    case stopped
  }

  private let seeds: (@Sendable () -> [String])?
  /// The fixed seeds from the configuration, already validated.
  private let seedAddresses: [String]
  /// The interval between rounds while a peer is live, and the back-off cap while none is.
  private let longestPause: Duration
  private let shortestPause: Duration
  /// The maximum number of host names remembered; the oldest is evicted first.
  private let nameLimit: Int
  private let resolver: Resolver
  private let log: NodeLog
  private let state = Locked(State())

  init(
    seeds: (@Sendable () -> [String])?,
    seedAddresses: [String],
    longestPause: Duration,
    shortestPause: Duration,
    nameLimit: Int,
    resolver: Resolver,
    log: NodeLog
  ) {
    self.seeds = seeds
    self.seedAddresses = seedAddresses
    self.longestPause = longestPause
    self.shortestPause = min(shortestPause, longestPause)
    self.nameLimit = nameLimit
    self.resolver = resolver
    self.log = log
  }
}

extension SeedKeeper {
  /// Attaches to the node, and starts the thread if there are seeds.
  func start(runtime: NodeRuntime, hub: NodeHub) throws(SystemError) {
    let port = runtime.boundEndpoint.port
    let listed = Set(seedAddresses.compactMap { PeerAddress($0, defaultPort: port) })
    state.withLock { state in
      state.node = (runtime, hub)
      state.listed = listed
    }
    if hasSeeds { try startThread() }
  }

  private var hasSeeds: Bool { seeds != nil || !seedAddresses.isEmpty }

  /// Adds a host name to resolve periodically.
  func remember(_ name: PeerAddress) {
    state.withLock { state in
      guard !state.names.contains(name) else { return }
      if state.names.count == nameLimit { state.names.removeFirst() }
      state.names.append(name)
    }
    do {
      try startThread()
    } catch {
      log.write(.error, "could not start the thread that resolves seeds", ["reason": "\(error)"])
    }
  }

  /// Records the endpoints that `join` resolved a host name to.
  func noteFound(_ endpoints: [Endpoint], of name: PeerAddress) {
    state.withLock { $0.found[name, default: []].formUnion(endpoints) }
  }

  /// Pins a literal endpoint that was passed to `join`, so that it stays a seed.
  func noteGiven(_ endpoint: Endpoint) {
    state.withLock { state in
      if state.given.count < nameLimit { state.given.insert(endpoint) }
    }
  }

  /// Wakes the thread after a peer left or went down, since the node may now be alone.
  func peerWasLost() {
    state.withLockNotifying { $0.peerWasLost = true }
  }

  /// Stops the thread as soon as any running call to the `seeds` closure or the resolver returns.
  func stop() {
    state.withLockNotifying { state in
      state.isStopped = true
      state.node = nil
    }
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
extension SeedKeeper {
  private func run() {
    var lastAsked = MonotonicClock.now()
    var pause = shortestPause
    var lonelyRounds = 0
    var hasWarned = false
    // Without seeds, `join` started this thread and is resolving the name itself, so wait first.
    var due = hasSeeds ? lastAsked : lastAsked + pause
    while true {
      switch waitUntil(due) {
      case .stopped:
        return
      case .peerWasLost:
        guard isAlone else { continue }
        pause = shortestPause
        due = min(due, lastAsked + pause)
      case .due:
        guard takesPart else { return }
        if isAlone {
          lonelyRounds += 1
          hasWarned = hasWarned || lonelyRounds >= Self.patientRounds && warnOfLoneliness()
        } else {
          (lonelyRounds, hasWarned) = (0, false)
          state.withLock { $0.failures = [:] }
        }
        contactUnknown()
        lastAsked = MonotonicClock.now()
        due = lastAsked + jittered(isAlone ? pause : longestPause)
        pause = isAlone ? min(pause * 2, longestPause) : shortestPause
      }
    }
  }

  private func waitUntil(_ due: Instant) -> Wake {
    let limit = Duration.nanoseconds(due.since(MonotonicClock.now()))
    return state.wait(atMost: limit) { state in
      if state.isStopped { return .stopped }
      guard state.peerWasLost else { return nil }
      state.peerWasLost = false
      return .peerWasLost
    } ?? .due
  }

  /// Adds ±10 % jitter to an interval, so that nodes that started together drift apart.
  private func jittered(_ pause: Duration) -> Duration {
    pause * Int.random(in: 90...110) / 100
  }

  private var isAlone: Bool {
    guard let (runtime, _) = state.withLock({ $0.node }) else { return false }
    return runtime.inspectEngine { engine, _ in engine.liveMemberCount } <= 1
  }

  /// Whether the node should still join others; false once it has left, lost its name or closed.
  private var takesPart: Bool {
    state.withLock { $0.node }?.hub.status == .active
  }

  /// Logs one warning that lists all failing seeds; returns whether it logged.
  ///
  /// A single failure doesn't merit a warning, because the seed is retried.
  private func warnOfLoneliness() -> Bool {
    let failures = state.withLock { $0.failures.values.map(\.description).sorted() }
    guard hasSeeds, !failures.isEmpty else { return false }
    log.write(
      .warning,
      "no other node answers: this node is alone and keeps trying",
      ["addresses": failures.joined(separator: "; ")]
    )
    return true
  }

  private func contactUnknown() {
    let addresses = ask()
    // Contact literal addresses first, so that slow name resolution doesn't delay them.
    contactUnknown(among: addresses.literal)
    let finding = Finding(told: addresses.told, endpoints: endpoints(of: addresses.all))
    guard let (runtime, _) = state.withLock({ $0.node }) else { return }
    let gone = state.withLock { $0.take(finding) }
    if !gone.isEmpty { runtime.withEngine { engine, now in engine.removeSeeds(gone, now: now) } }
    contactUnknown(among: finding.all.subtracting(addresses.literal))
  }

  private func contactUnknown(among endpoints: Set<Endpoint>) {
    guard !endpoints.isEmpty, let (runtime, hub) = state.withLock({ $0.node }) else { return }
    let members = runtime.inspectEngine { engine, now in engine.memberSummaries(now: now) }
    let live = members.filter(\.isLive).map(\.address)
    let known = state.withLock { $0.known(at: MonotonicClock.now()) }
      .union(live + [runtime.boundEndpoint])
    // Endpoints beyond the limit get their chance in a later round's random sample.
    for endpoint in endpoints.subtracting(known).shuffled().prefix(Self.contactLimit) {
      state.withLock { _ = $0.underWay.insert(endpoint) }
      runtime.withEngine { engine, now in
        let ticket = engine.join(endpoint, now: now)
        let handler = RequestTable.Handler { event in
          guard case .joinFinished(_, let outcome)? = event else { return }
          self.finish(endpoint, outcome)
        }
        hub.requests.expect(.join(ticket), handler)
      }
    }
  }

  private func finish(_ endpoint: Endpoint, _ outcome: JoinOutcome) {
    let isNewStranger = state.withLock { state in
      state.underWay.remove(endpoint)
      if outcome == .isSelf { state.reflecting[endpoint] = MonotonicClock.now() + longestPause }
      guard outcome == .failed(.wrongLabel), state.strangers.count < nameLimit else { return false }
      return state.strangers.insert(endpoint).inserted
    }
    var attempt = JoinAttempt(address: endpoint.description)
    attempt.add(outcome, of: endpoint, isLate: false)
    state.withLock { state in
      guard state.failures[endpoint] != nil || state.failures.count < nameLimit else { return }
      state.failures[endpoint] = attempt.failures.first
    }
    for failure in attempt.failures where failure.reason != .notJoined(.closed) {
      // Warn once about a label mismatch, or the node would stay alone with no explanation.
      log.write(isNewStranger ? .warning : .debug, failure)
    }
  }

  /// Calls the `seeds` closure, which may block, and adds the configured addresses and host names.
  private func ask() -> Addresses {
    let texts = seeds?() ?? []
    let (node, known) = state.withLock { ($0.node, $0.listed.union($0.names)) }
    guard let port = node?.runtime.boundEndpoint.port else { return Addresses(told: nil, all: []) }
    var told: Set<PeerAddress> = []
    for text in texts {
      do throws(AddressProblem) {
        try told.insert(PeerAddress.read(text, defaultPort: port))
      } catch {
        log.write(
          .warning,
          "a seed is not an address",
          ["seed": text, "reason": error.description]
        )
      }
    }
    return Addresses(told: texts.isEmpty ? nil : told, all: told.union(known))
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

extension SeedKeeper.State {
  /// Returns the endpoints to skip for now: this node's own, and those with a join in progress.
  fileprivate mutating func known(at now: Instant) -> Set<Endpoint> {
    reflecting = reflecting.filter { $0.value > now }
    return underWay.union(reflecting.keys)
  }

  /// Stores a round's results, and returns the endpoints that no seed or name resolves to any more.
  ///
  /// A name that failed to resolve keeps its previous endpoints, and an empty result of the `seeds`
  /// closure keeps the previous seeds. An address that is no longer listed loses its endpoints.
  fileprivate mutating func take(_ finding: SeedKeeper.Finding) -> Set<Endpoint> {
    func known() -> Set<Endpoint> { found.values.reduce(into: []) { $0.formUnion($1) } }
    let before = known()
    if let told = finding.told { self.told = told }
    found.merge(finding.endpoints) { _, new in new }
    let asked = told.union(listed).union(names)
    found = found.filter { asked.contains($0.key) }
    return before.subtracting(known()).subtracting(given)
  }
}
