/// A node's seeds: their addresses, the endpoints of those, and what the node has found there.
struct SeedList: Sendable {
  /// What the node knows about a seed's endpoint.
  struct Contact: Sendable {
    /// The outcome of the last dial.
    var outcome: JoinOutcome?
    /// Why the last round's dial failed.
    var failure: AddressFailure?
    /// Until when rounds skip the endpoint, because it has led to this node itself.
    ///
    /// Another node may answer at a shared address later.
    var skippedUntil: Instant = .zero
    /// Whether the node has warned that the endpoint belongs to another cluster.
    var hasWarned: Bool = false
  }

  /// The address of the node's sockets, which may differ from the one that it advertises.
  var bound: Endpoint?
  var configured: [PeerAddress] = []
  /// The last non-empty result of the program's source of seeds; nil if there is no such source.
  var provided: [PeerAddress]?
  /// The host names passed to `join`, oldest first.
  private(set) var hostNames: [PeerAddress] = []
  /// The endpoints passed to `join`, which stay seeds for good.
  private var pinned: [Endpoint] = []
  /// The endpoints of each host name, from its last successful look-up.
  var resolved: [PeerAddress: [Endpoint]] = [:]
  var contacts: [Endpoint: Contact] = [:]
  /// Whether a round has ended or a call has begun; until then the list says nothing.
  var isKnown: Bool = false

  /// Whether the node has seeds from its start.
  var isConfigured: Bool { provided != nil || !configured.isEmpty }

  /// The addresses that each round contacts.
  var addresses: [PeerAddress] {
    var seen: Set<PeerAddress> = []
    return (configured + (provided ?? []) + hostNames).filter { seen.insert($0).inserted }
  }

  var endpoints: [Endpoint] { addresses.flatMap(endpoints(of:)) + pinned }

  /// Whether each source of seeds has given some, and each name has resolved.
  var isComplete: Bool {
    provided?.isEmpty != true && addresses.allSatisfy { !endpoints(of: $0).isEmpty }
  }

  /// The last failure at each endpoint, sorted by address.
  var failures: [AddressFailure] {
    Set(endpoints).compactMap { contacts[$0]?.failure }.sorted { $0.address < $1.address }
  }

  func endpoints(of address: PeerAddress) -> [Endpoint] {
    if case .endpoint(let endpoint) = address { [endpoint] } else { resolved[address] ?? [] }
  }

  /// The endpoints of each name or source of seeds that has given several in one IP version.
  var lookedUp: [Endpoint] {
    let lists = addresses.map(endpoints(of:)) + [(provided ?? []).flatMap(endpoints(of:))]
    return lists.filter { max($0.count(where: \.isIPv6), $0.count { !$0.isIPv6 }) > 1 }.flatMap(
      \.self
    )
  }

  /// Adds an address that was passed to `join`, so that the node founds no cluster without it.
  mutating func add(_ address: PeerAddress, limit: Int) {
    if case .endpoint(let endpoint) = address {
      if pinned.count < limit, !pinned.contains(endpoint) { pinned.append(endpoint) }
    } else if !hostNames.contains(address) {
      hostNames = hostNames.suffix(limit - 1) + [address]
    }
  }

  /// Applies a change to the addresses or their endpoints, and forgets what is no longer listed.
  mutating func update(_ steps: inout JoinSteps, _ change: (inout SeedList) -> Void) {
    let before = Set(endpoints)
    change(&self)
    let (names, listed) = (Set(addresses), Set(endpoints))
    resolved = resolved.filter { names.contains($0.key) }
    contacts = contacts.filter { listed.contains($0.key) }
    if !before.isSubset(of: listed) { steps.queue.append(.forget(before.subtracting(listed))) }
  }
}
