// Passes inputs to ``Joining``, and carries out its steps.
extension Engine {
  /// Whether the node's first seeds or its first call have yet to bring their state or fail.
  package var isInFirstContact: Bool { joins.joining.isInFirstContact }

  /// The last failure of each seed.
  package var seedFailures: [AddressFailure] { joins.joining.seeds.failures }

  package static var joinGracePeriod: Duration { Joining.gracePeriod }

  /// Gives the node its seeds, which it contacts from the next `advance(to:)` on.
  ///
  /// A node that `joinsAtStart` searches even without seeds, and its program doesn't start its work
  /// while a seed refuses it.
  package mutating func start(seeds: SeedSettings, joinsAtStart: Bool = false, now: Instant) {
    tick(now)
    joins.joining.start(seeds, node)
    if joins.joining.seeds.isConfigured || joinsAtStart { beginSearch(heedsRefusals: joinsAtStart) }
  }

  /// Makes `addresses` seeds and joins them; ``JoinAction/finish(_:call:)`` gives the result.
  package mutating func beginJoinCall(
    _ addresses: [String],
    _ mode: JoinMode,
    timeout: Duration?,
    now: Instant
  ) -> JoinTicket {
    tick(now)
    if !addresses.isEmpty { beginSearch(heedsRefusals: false) }
    defer { advanceJoining() }
    return joins.joining.beginCall(addresses, mode, timeout: timeout, &node)
  }

  /// Finishes a call at once, unless it has finished.
  package mutating func cancelJoinCall(_ ticket: JoinTicket, now: Instant) {
    tick(now)
    joins.joining.cancelCall(ticket, &node)
    advanceJoining()
  }

  package mutating func didListSeeds(_ addresses: [String], now: Instant) {
    tick(now)
    joins.joining.continueRound(with: addresses, &node)
    advanceJoining()
  }

  package mutating func didLookUp(_ name: PeerAddress, _ answer: LookUpAnswer, now: Instant) {
    tick(now)
    joins.joining.handle(answer, for: name, &node)
    advanceJoining()
  }

  /// Starts joining the node at `target`; an event reports the outcome.
  ///
  /// The address is remembered as a seed.
  package mutating func join(_ target: Endpoint, now: Instant) -> JoinTicket {
    tick(now)
    let ticket = JoinTicket(rawValue: node.outbox.nextTicket())
    begin(Dial(ticket: ticket, endpoint: target), isExplicit: true)
    return ticket
  }

  /// Cancels an unfinished join, whose outcome becomes `.failed(.closed)`.
  package mutating func cancelJoin(_ ticket: JoinTicket, now: Instant) {
    tick(now)
    for session in node.streams where session.owner == .join(ticket) {
      node.streams.close(session.id, .abort)
      replication.endSync(on: session.id)
    }
    joins.finish(ticket, .failed(.closed), &node)
  }

  @inline(__always)
  mutating func advanceJoins() {
    if !joins.pending.isEmpty { joins.advance(&node) }
    if node.clock >= joins.joining.nextDue(node) { advanceJoining() }
  }

  /// Makes the node look for its cluster, unless it has already had a peer or a lock.
  private mutating func beginSearch(heedsRefusals: Bool) {
    if locks.isNew {
      joins.joining.search.begin(heedsRefusals: heedsRefusals || node.configuration.stopsInMinority)
    }
    locks.voting.canvass.isSearching = joins.joining.search.isActive
  }

  private mutating func advanceJoining() {
    let (wasSearching, wasInFirstContact) = (joins.joining.search.isActive, isInFirstContact)
    // A dial can end at once, which is a new input.
    repeat {
      joins.joining.advance(waitedForNameAt: names.waitedAt, &node)
      if let peer = joins.joining.search.askedPeer.take() { introduce(to: peer) }
      for step in exchange(&joins.joining.steps.queue, with: []) {
        switch step {
        case .dial(let dial): begin(dial, isExplicit: joins.joining.isExplicit(dial))
        case .cancel(let ticket): cancelJoin(ticket, now: node.clock)
        case .forget(let endpoints): removeSeeds(endpoints, now: node.clock)
        }
      }
    } while node.clock >= joins.joining.nextDue(node)
    let hasFound = wasSearching && !joins.joining.search.isActive
    if hasFound || wasInFirstContact && !isInFirstContact {
      queries.replication.hurry(now: node.clock)
      messaging.handleJoin(isComplete: !isInFirstContact, &node)
    }
    guard hasFound else { return }
    locks.voting.canvass.isSearching = false
    locks.voting.canvass.hurry(now: node.clock)
    locks.followVoting(&node)
    if joins.joining.search.phase == .founded { node.emit(.detail(.founded)) }
    node.emit(.peerChanged(node.id))
  }

  /// Starts a dial; an explicit one merges this node's cluster, if it has one, with any other.
  private mutating func begin(_ dial: Dial, isExplicit: Bool) {
    let target = dial.endpoint
    switch node.phase {
    case .left: joins.report(.failed(.closed), of: dial, &node)
    case .superseded(let competitor):
      joins.report(.failed(.nameTaken(by: competitor, at: target)), of: dial, &node)
    case .active where target == node.endpoint || target == joins.joining.seeds.bound:
      joins.report(.isSelf, of: dial, &node)
    case .active where !admits(host: target):
      joins.report(.failed(.untrustedNetwork), of: dial, &node)
    case .active where joins.pending.count >= node.configuration.joinLimit:
      joins.report(.failed(.busy), of: dial, &node)
    case .active:
      addSeeds([target], now: node.clock)
      if admission.cluster != nil { admission.prepareDial(of: target, ownSeeds, node) }
      joins.begin(dial, mergesClusters: isExplicit && admission.cluster != nil, &node)
    }
  }
}
