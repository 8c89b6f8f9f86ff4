// What a simulator looks at to hold a node to its promises.
extension Engine {
  /// The addresses that are contacted now and then.
  package var seedEndpoints: [Endpoint] { heartbeats.seeds }

  package var ownKey: MemberKey { node.key }

  /// The version of the node's own state.
  @inline(__always)
  package var ownVersion: Version { node.members.state(node.slot).version }

  package var ownIncarnation: UInt64 { node.members.status(node.slot).incarnation }

  /// Says whether the node takes part: it neither left nor gave its name up.
  package var isActive: Bool { node.phase == .active }

  package var hasLeft: Bool { node.phase == .left }

  /// Says whether it gave its name up, so that it sends and takes nothing more.
  package var isSuperseded: Bool { node.isSilent }

  /// Says whether it has stopped refuting: see ``FlapDamping``.
  package var isDamped: Bool { detector.damping.isActive }

  /// How many intervals have begun.
  package var roundNumber: UInt64 { heartbeats.roundCount }

  /// Members whose rhythm is kept, each of which may cost a packet when its time comes.
  package var observedCount: Int { detector.observations.count }
  package var suspectedCount: Int { detector.suspicions.count }
  package var exitCheckCount: Int { detector.exits.count }
  /// Liveness connections to the members that this node observes, and from its observers.
  package var livenessCounts: (watched: Int, held: Int) {
    (liveness.watchedCount, liveness.heldCount)
  }
  package var spreadCount: Int { queries.spreads.waits.count }
  /// Names of live members that newcomers want.
  package var takeoverCount: Int { names.takeovers.count }
  /// The most packets about locks that may leave at a deadline, without those to relays.
  package var lockPacketLimit: Int { locks.sessions.isEmpty ? 0 : Locks.packetLimit + 1 }

  /// The highest epoch that the node knows for a lock.
  package func knownEpoch(of id: LockID) -> LockEpoch { locks.memory.epoch(of: id) }

  /// When the first of all that waits for its time is due, looked up one by one.
  package var earliestDue: Instant {
    var earliest = Instant.never
    for session in node.streams { earliest = min(earliest, session.deadline) }
    for join in joins.pending where join.isHeld { earliest = min(earliest, join.deadline) }
    guard !node.isSilent else { return earliest }
    earliest = min(earliest, heartbeats.nextDue, detector.rings.dueAt, detector.damping.dueAt)
    earliest = min(earliest, push.pending.dueAt, names.check?.retryAt ?? .never, messaging.nextDue)
    for observation in detector.observations { earliest = min(earliest, observation.dueAt) }
    for index in detector.suspicions.indices {
      earliest = min(earliest, detector.suspicions[index].dueAt)
      // Those beyond the limit wait for their turn.
      let askAt = detector.suspicions[index].askAt
      let turnAt = node.clock.advanced(by: max(node.interval / 16, 1))
      earliest = min(earliest, askAt > node.clock ? askAt : turnAt)
    }
    earliest = min(earliest, detector.exits.nextDue)
    for challenge in detector.challenges.open { earliest = min(earliest, challenge.dueAt) }
    for spread in queries.spreads.waits { earliest = min(earliest, spread.dueAt) }
    for reach in queries.reaches.attempts { earliest = min(earliest, reach.deadline) }
    for takeover in names.takeovers { earliest = min(earliest, takeover.dueAt) }
    earliest = min(earliest, locks.earliestTimer)
    return node.phase == .active ? min(earliest, state.nextDue) : earliest
  }

  /// The waits of `spread` that go on, with the versions that are waited for.
  package var openSpreads: [(ticket: SpreadTicket, version: Version)] {
    queries.spreads.waits.map { ($0.ticket, $0.version) }
  }

  /// The members that are suspected and not judged yet, in the order of their keys.
  package var openSuspicions: [Suspicion] {
    detector.suspicions.indices.map { detector.suspicions[$0] }.sorted { $0.key < $1.key }
  }

  /// Says whether a place is held for an answer to another's question that came too late already.
  package var hasStaleRelay: Bool { inquiries.relays.contains { $0.endsAt <= node.clock } }

  /// Says whether this node itself has found a member silent, and that one has not refuted it.
  package func suspects(_ key: MemberKey) -> Bool {
    detector.observations.index(of: key).map { detector.observations[$0].isSuspected } ?? false
  }

  /// The version held of an instance; nil if it is unknown.
  package func version(of key: MemberKey) -> Version? {
    node.members.slot(of: key).map { node.members.state($0).version }
  }

  /// Says whether what is held of an instance is all that its owner held at that version; nil if it
  /// is unknown.
  package func isWhole(_ key: MemberKey) -> Bool? {
    node.members.slot(of: key).map {
      node.members.state($0).version >= node.members.state($0).horizon
    }
  }

  /// The entry of one key of one instance, unless it is deleted; O(1).
  package func entry(_ key: String, of member: MemberKey) -> Entry? {
    guard let slot = node.members.slot(of: member), let entry = node.members.state(slot).find(key),
      !entry.isDeleted, !entry.isReserved
    else { return nil }
    return entry.entry
  }

  package func status(of key: MemberKey) -> MemberStatus? {
    node.members.slot(of: key).map { node.members.status($0) }
  }

  /// When a packet of the member itself came last; zero for never.
  package func heardAt(_ key: MemberKey) -> Instant {
    node.members.slot(of: key).map { node.members.heardAt($0) } ?? .zero
  }

  /// Calls `body` with each member's instance and status, in the order of their keys.
  package func forEachStatus(_ body: (MemberKey, MemberStatus) -> Void) {
    for position in 0..<node.members.count {
      body(node.members.key(at: position), node.members[node.members.slot(at: position)].status)
    }
  }

  /// What is held for others at this moment.
  package var holdings: Holdings {
    Holdings(
      members: node.members.count,
      buried: node.tombstones.count,
      streams: node.streams.count,
      streamBytes: node.streams.heldSize + node.streams.unsentSize,
      stagedBytes: antiEntropy.stagedSize,
      packets: node.outbox.packets.count,
      questions: inquiries.relays.count + detector.challenges.open.count
        + queries.spreads.waits.count
        + queries.reaches.attempts.count + names.takeovers.count,
      exchanges: antiEntropy.exchanges.count + antiEntropy.pulls.count
    )
  }

  /// Says whether a live member that nobody suspects, other than `suspected` and this node, has
  /// been heard of since `time`: whether someone else could confirm a suspicion.
  package func hasOtherJudge(than suspected: MemberKey, heardSince time: Instant) -> Bool {
    (0..<node.members.count).contains { slot in
      let key = node.members.key(inSlot: slot)
      return key != node.key && key != suspected && node.members.isLive(slot)
        && !node.members.isSuspected(slot)
        && node.members.heardAt(slot) >= time
    }
  }

  /// Says whether the record of a member that is none of `others` has this address.
  package func hasMember(at endpoint: Endpoint, besides others: [MemberKey] = []) -> Bool {
    (0..<node.members.count).contains { slot in
      node.members.endpoint(inSlot: slot) == endpoint
        && !others.contains(node.members.key(inSlot: slot))
    }
  }
}

/// What an engine holds for others, by kind.
package struct Holdings: Sendable, Hashable {
  package var members: Int
  package var buried: Int
  package var streams: Int
  /// Messages that came in half, and what waits to be sent.
  package var streamBytes: Int
  /// Snapshots that came in part.
  package var stagedBytes: Int
  /// Packets that wait to be sent.
  package var packets: Int
  /// Pings for others, verdicts that were put to a member, and waits of callers.
  package var questions: Int
  /// Exchanges and pulls that are remembered.
  package var exchanges: Int
}
