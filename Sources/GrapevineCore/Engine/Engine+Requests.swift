// What the node's user asks for.
extension Engine {
  /// Applies all changes with consecutive versions, or none; returns the version after them.
  ///
  /// - Throws: ``StateError``; then nothing has changed.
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

  /// Gives a key of the library's own a value; returns the version after it.
  mutating func setReserved(
    _ key: String,
    _ value: [UInt8],
    now: Instant
  ) throws(StateError) -> Version {
    tick(now)
    let before = ownVersion
    try state.set(reserved: key, value, &node)
    pushOwnState(since: before)
    return ownVersion
  }

  /// Announces that this node is about to leave, so that others take over what it holds; returns
  /// the version after it.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  @discardableResult
  package mutating func beginLeaving(now: Instant) throws(StateError) -> Version {
    try setReserved(ReservedKeys.leaving, [], now: now)
  }

  /// Announces that this node owns keys from now on; returns the version after it.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  package mutating func participate(weight: Int, now: Instant) throws(StateError) -> Version {
    try setReserved(ReservedKeys.participant, Array("\(weight)".utf8), now: now)
  }

  /// Tells others of the keys that this node seals with; returns the version after it.
  ///
  /// - Throws: ``StateError`` as ``update(_:now:)`` does.
  @discardableResult
  package mutating func publish(
    _ sealing: MemberSealing,
    now: Instant
  ) throws(StateError) -> Version {
    try setReserved(ReservedKeys.sealing, Array(sealing.text.utf8), now: now)
  }

  /// Adds addresses that are contacted now and then for ever, unless a live member has them.
  package mutating func addSeeds(_ endpoints: [Endpoint], now: Instant) {
    tick(now)
    heartbeats.addSeeds(endpoints, &node)
  }

  /// Forgets addresses that were contacted now and then; members keep theirs.
  package mutating func removeSeeds(_ endpoints: Set<Endpoint>, now: Instant) {
    tick(now)
    heartbeats.removeSeeds(where: endpoints.contains)
  }

  /// Begins to join the node at `target`; the outcome comes as an event.
  ///
  /// The address is remembered as a seed.
  package mutating func join(_ target: Endpoint, now: Instant) -> JoinTicket {
    tick(now)
    let ticket = JoinTicket(rawValue: node.outbox.takeTicket())
    switch node.phase {
    case .left:
      node.tell(.joinFinished(ticket, .failed(.closed)))
    case .superseded(let rival):
      node.tell(.joinFinished(ticket, .failed(.nameTaken(by: rival, at: target))))
    case .active where target == node.endpoint:
      node.tell(.joinFinished(ticket, .isSelf))
    case .active where joins.pending.count >= node.configuration.joinLimit:
      node.tell(.joinFinished(ticket, .failed(.busy)))
    case .active:
      addSeeds([target], now: now)
      joins.begin(ticket, target, &node)
    }
    return ticket
  }

  /// Gives up a join that has not finished; its outcome is `.failed(.closed)`.
  package mutating func cancelJoin(_ ticket: JoinTicket, now: Instant) {
    tick(now)
    for session in node.streams where session.owner == .join(ticket) {
      node.streams.close(session.id, .abort)
      antiEntropy.endSync(on: session.id)
    }
    joins.finish(ticket, .failed(.closed), &node)
  }
}

// Locks, and what is asked of other members.
extension Engine {
  /// Begins to take a lock; `lockGranted` follows once the live members have agreed.
  ///
  /// Nothing happens if it is held, or being taken. A node that has been a member for less than
  /// `lockGrace` waits for the rest of that.
  package mutating func claimLock(_ id: LockID, now: Instant) {
    tick(now)
    if node.phase == .active { locks.claim(id, &node) }
  }

  /// Lets go of a lock, or of the claim to it; no event follows.
  package mutating func releaseLock(_ id: LockID, now: Instant) {
    tick(now)
    locks.release(id, &node)
  }

  /// The epoch of a lock that this node holds; nil if it does not.
  package func lockEpoch(of id: LockID) -> LockEpoch? { locks.epoch(of: id) }

  /// Whether the node holds a lock at `now`, even if no input has told it of a pause yet.
  package func holds(_ id: LockID, epoch: LockEpoch, now: Instant) -> Bool {
    lockEpoch(of: id) == epoch && locks.survives(now.since(heartbeats.roundAt), node)
  }

  /// Whether the node's grace period is over.
  package func mayTakeLocks(now: Instant) -> Bool { now >= locks.allowedAt }

  /// Says whether the node holds a lock or is about to take it.
  package func isClaiming(_ id: LockID) -> Bool { locks.claims[id] != nil }

  /// Finds out when every live member holds `version` of the own state, or gives up at `deadline`;
  /// `spreadFinished` follows.
  package mutating func spread(
    upTo version: Version,
    deadline: Instant,
    now: Instant
  ) -> SpreadTicket {
    tick(now)
    return queries.spreads.begin(version, deadline: deadline, &node)
  }

  /// Says whether as many requests wait as may.
  package var isSpreadRefused: Bool {
    queries.spreads.waits.count >= node.configuration.spreadLimit
  }

  /// Gives up a request; no event follows.
  package mutating func cancelSpread(_ ticket: SpreadTicket, now: Instant) {
    tick(now)
    queries.spreads.cancel(ticket)
  }

  /// Tries to reach a member by packet, by stream and by way of others, until all have answered or
  /// `deadline`; `reachFinished` follows.
  ///
  /// Returns nil where there is nothing to try: the node takes no part, does not know the member,
  /// is that member, or has as many attempts or streams under way as it may.
  package mutating func reach(
    _ name: String,
    deadline: Instant,
    now: Instant
  ) -> ReachTicket? {
    tick(now)
    return queries.reaches.begin(name, deadline: deadline, &node)
  }

  /// Gives up an attempt; no event follows.
  package mutating func cancelReach(_ ticket: ReachTicket, now: Instant) {
    tick(now)
    queries.reaches.cancel(ticket, &node)
  }

  package var reachLimit: Int { node.configuration.reachLimit }
}
