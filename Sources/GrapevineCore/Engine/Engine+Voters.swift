// Connects the roster to the seeds and the streams, and lets an operator replace it.
extension Engine {
  /// The voters that this node knows of.
  package var roster: Roster? { locks.voting.roster }

  /// How long this node asks the voters to remember it.
  package var leaseMemory: Duration { Duration(locks.voting.length.memory(node)) }

  /// The value of this node's roster entry.
  package var publishedRoster: [UInt8]? {
    node.members.state(node.slot).find(ReservedKeys.roster)?.value
  }

  /// Whether the others would need a new roster, or wait longer for locks, if this node left now.
  ///
  /// That ends with a `leaseRenewed` event, once the node has announced that it is leaving.
  package var isNeededAsVoter: Bool { roster != nil && locks.voting.isNeededAsVoter(node) }

  /// The names of the voters that ``abandonMissingVoters(now:)`` gave up; nil while it runs.
  package var abandonedVoters: [String]? {
    locks.voting.canvass.isForced ? nil : locks.voting.canvass.abandoned
  }

  /// Founds a roster among the live members, unless one of them has a lease or can get one.
  ///
  /// A `peerChanged` event follows.
  package mutating func abandonMissingVoters(now: Instant) {
    tick(now)
    guard node.phase == .active else { return }
    (locks.voting.canvass.isForced, locks.voting.canvass.abandoned) = (true, [])
    locks.voting.setAwake(true, node)
    locks.voting.canvass.cancel(nextAt: node.clock)
    locks.followVoting(&node)
  }

  /// Takes ``abandonMissingVoters(now:)`` back, unless it has founded a roster.
  package mutating func keepMissingVoters() { locks.voting.canvass.isForced = false }

  mutating func reviewVoters() {
    let (ended, probes) = locks.reviewVoters(&node)
    ask([probes])
    for key in ended { endVoter(key) }
    publishRoster()
    guard locks.wantsLease || locks.voting.isVoter(node) else { return }
    // A seed that has just started must hear of this cluster before it founds a roster of its own.
    heartbeats.callMissingSeeds(&node)
    if locks.voting.isVoter(node) { joins.joining.lookUpMissingSeeds(node) }
  }

  /// Tells the other members, which would found a second roster if all voters were cut off.
  private mutating func publishRoster() {
    guard let roster, !Mutation.rosterStaysPrivate.isEnabled else { return }
    let published = publishedRoster
    let isDue = roster.newest.voters[0] == node.key && node.members.liveCount > roster.voters.count
    guard isDue || published != nil, canStore(ReservedKeys.roster) else { return }
    var value: [UInt8] = []
    Roster.write(roster, to: &value)
    guard value != published, value.count <= node.configuration.valueSizeLimit else {
      return
    }
    _ = try? setReserved(ReservedKeys.roster, value, now: node.clock)
  }

  mutating func readRosters() {
    for key in exchange(&node.members.newRosters, with: []).sorted() {
      guard let slot = node.members.slot(of: key),
        let value = node.members.state(slot).find(ReservedKeys.roster)?.value
      else { continue }
      var reader = WireReader(value.indices)
      locks.voting.learn(try? Roster.read(value.span, &reader), isActive: false, node)
    }
    locks.followVoting(&node)
  }

  mutating func answer(_ request: VoteRequest, to peer: MemberKey) -> Vote {
    liveness.watchNow(peer, &node)
    return locks.answer(request, to: peer, &node)
  }

  mutating func handle(_ vote: Vote, _ sequence: SequenceNumber, from peer: MemberKey) {
    locks.handle(vote, sequence, from: peer, &node)
    if roster != nil { liveness.watchNow(peer, &node) }
  }

  mutating func handleVoterCheck(_ outcome: Result<MemberKey, JoinFailure>, on stream: StreamID) {
    if let key = locks.voting.records.handle(outcome, of: stream, node) { endVoter(key) }
  }

  private mutating func endVoter(_ key: MemberKey) {
    minority.recordEnd(of: key)
    reviewConnectivity()
    locks.voting.recordEnd(of: key, node)
    locks.followVoting(&node)
  }
}
