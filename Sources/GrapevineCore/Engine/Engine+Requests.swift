// The entry points for user requests: key updates, seeds, replication waits and reachability
// checks.
extension Engine {
  /// Applies all changes atomically with consecutive versions, and returns the new version.
  ///
  /// - Throws: ``StateError``, in which case nothing has changed.
  package mutating func update(
    _ changes: [Change],
    now: Instant
  ) throws(StateError) -> Version {
    tick(now)
    let before = ownVersion
    try state.update(changes, &node)
    pushOwnState(since: before)
    return ownVersion
  }

  /// Sets one of the library's reserved keys, and returns the new version.
  mutating func setReserved(
    _ key: String,
    _ value: [UInt8],
    now: Instant
  ) throws(StateError) -> Version {
    tick(now)
    let before = ownVersion
    try state.set(reserved: key, value, &node)
    pushOwnState(since: before, isUrgent: true)
    return ownVersion
  }

  /// Announces that this node is about to leave, and returns the new version.
  ///
  /// Other members then take over this node's work.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  @discardableResult
  package mutating func beginLeaving(now: Instant) throws(StateError) -> Version {
    try setReserved(ReservedKeys.leaving, [], now: now)
  }

  /// Announces that this node owns shard keys from now on, and returns the new version.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  package mutating func participate(weight: Int, now: Instant) throws(StateError) -> Version {
    try setReserved(ReservedKeys.participant, Array("\(weight)".utf8), now: now)
  }

  /// Announces which encryption keys this node uses, and returns the new version.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  @discardableResult
  package mutating func publish(
    _ sealing: MemberSealing,
    now: Instant
  ) throws(StateError) -> Version {
    try setReserved(ReservedKeys.sealing, Array(sealing.text.utf8), now: now)
  }

  /// Adds seed addresses.
  ///
  /// Each address is contacted periodically for as long as there is no live member at that address.
  package mutating func addSeeds(_ endpoints: [Endpoint], now: Instant) {
    tick(now)
    heartbeats.addSeeds(endpoints, &node)
  }

  /// Removes seed addresses, without affecting members at those addresses.
  package mutating func removeSeeds(_ endpoints: Set<Endpoint>, now: Instant) {
    tick(now)
    heartbeats.removeSeeds(where: endpoints.contains)
  }
}

// MARK: Queries
extension Engine {
  /// Starts waiting until every live member has `version` of this node's state, or until
  /// `deadline`.
  ///
  /// An event reports the outcome. A wait that `needsPeer` also waits for the node's first contact,
  /// and for some member while the node ``missesPeers``.
  package mutating func beginReplicationWait(
    upTo version: Version,
    deadline: Instant,
    needsPeer: Bool = true,
    now: Instant
  ) -> ReplicationTicket {
    tick(now)
    replication.hurry(networkHealth, &node)
    let company = company
    defer { ask(queries.replication.advance(company, &node)) }
    let needed = needsPeer ? company : nil
    return queries.replication.begin(version, deadline: deadline, company: needed, &node)
  }

  var company: ReplicationWaits.Company {
    ReplicationWaits.Company(isJoining: isInFirstContact, missesPeers: missesPeers)
  }

  /// Whether the number of pending waits has reached `replicationWaitLimit`.
  package var isAtReplicationWaitLimit: Bool {
    queries.replication.waits.count >= node.configuration.replicationWaitLimit
  }

  /// Cancels a wait for replication; no event follows.
  package mutating func cancelReplicationWait(_ ticket: ReplicationTicket, now: Instant) {
    tick(now)
    queries.replication.cancel(ticket)
  }

  /// Checks whether a member is reachable by packet, by stream and through relays.
  ///
  /// An event reports the outcome once all paths have answered, or at `deadline`.
  ///
  /// Returns nil if this node is not active, if `name` is unknown or is this node's own name, or if
  /// too many checks or streams are in progress.
  package mutating func checkReachability(
    _ name: String,
    deadline: Instant,
    now: Instant
  ) -> ReachabilityTicket? {
    tick(now)
    return queries.reachability.begin(name, deadline: deadline, &node)
  }

  /// Cancels a reachability check; no event follows.
  package mutating func cancelReachabilityCheck(_ ticket: ReachabilityTicket, now: Instant) {
    tick(now)
    queries.reachability.cancel(ticket, &node)
  }

  package var hasRoomForReachabilityCheck: Bool { queries.reachability.hasRoom(node) }

  package var reachabilityCheckLimit: Int { node.configuration.reachabilityCheckLimit }
}
