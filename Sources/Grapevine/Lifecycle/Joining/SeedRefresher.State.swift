import GrapevineCore

extension SeedRefresher {
  /// The seeds, their addresses, and what the node has found there.
  struct State {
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
    /// The last failure at each endpoint; cleared when a peer is live, or the last one goes.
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

  /// The result of resolving the seeds and host names in one round.
  struct Resolution {
    /// The result of the `seeds` closure; nil if there is no closure or it returned nothing.
    var provided: Set<PeerAddress>?
    /// The endpoints of each address; names that failed to resolve are omitted.
    var endpoints: [PeerAddress: Set<Endpoint>] = [:]

    var all: Set<Endpoint> { endpoints.values.reduce(into: []) { $0.formUnion($1) } }
  }
}

extension SeedRefresher.State {
  /// Returns the endpoints to skip for now, because they lead to this node or are being joined.
  mutating func excludedEndpoints(at now: Instant) -> Set<Endpoint> {
    selfEndpoints = selfEndpoints.filter { $0.value > now }
    return inFlight.union(selfEndpoints.keys)
  }

  /// Returns the endpoints of all seeds, and whether every source of seeds has given some.
  func seedList(needsProvided: Bool) -> (endpoints: [Endpoint], isComplete: Bool) {
    let lists = provided.union(configured).union(hostNames).map { address in
      if case .endpoint(let endpoint) = address {
        [endpoint]
      } else {
        Array(resolved[address] ?? [])
      }
    }
    return (
      lists.flatMap(\.self) + pinned, !lists.contains([]) && !(needsProvided && provided.isEmpty)
    )
  }

  /// Stores a round's results, and returns the endpoints that no seed or name resolves to any more.
  ///
  /// A name that failed to resolve keeps its previous endpoints, and an empty result of the `seeds`
  /// closure keeps the previous seeds. An address that is no longer listed loses its endpoints.
  mutating func apply(_ resolution: SeedRefresher.Resolution) -> Set<Endpoint> {
    func allEndpoints() -> Set<Endpoint> { resolved.values.reduce(into: []) { $0.formUnion($1) } }
    let before = allEndpoints()
    if let provided = resolution.provided { self.provided = provided }
    resolved.merge(resolution.endpoints) { _, new in new }
    let current = self.provided.union(configured).union(hostNames)
    resolved = resolved.filter { current.contains($0.key) }
    return before.subtracting(allEndpoints()).subtracting(pinned)
  }
}
