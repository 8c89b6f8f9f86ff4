// Exposes internal state, so that the simulator and tests can check the engine's guarantees.
extension Engine {
  /// The seed addresses that the node contacts periodically.
  package var seedEndpoints: [Endpoint] { heartbeats.seeds }

  package var ownKey: MemberKey { node.key }

  /// The version of the node's own state.
  @inline(__always)
  package var ownVersion: Version { node.ownVersion }

  package var ownIncarnation: UInt64 { node.members.status(node.slot).incarnation }

  /// Whether the node has neither left nor given up its name.
  package var isActive: Bool { node.phase == .active }

  package var hasLeft: Bool { node.phase == .left }

  /// Whether the node has given up its name, and no longer sends or handles anything.
  package var isSuperseded: Bool { node.isSuperseded }

  /// Whether no member hears this node; see ``MuteCheck``.
  package var isMute: Bool { detector.muteCheck.isMute }

  /// The number of observed members; each member's timer may cause this node to send a packet.
  package var observedCount: Int { detector.observations.count }
  package var suspectedCount: Int { detector.suspicions.count }
  package var exitCheckCount: Int { detector.exits.count }
  /// The number of liveness connections to observed members (`watched`) and from observers
  /// (`held`).
  package var livenessCounts: (watched: Int, held: Int) {
    (liveness.outboundCount, liveness.inboundCount)
  }
  /// Whether this node pulls changes at its own pace, because its link is full.
  package var isDetached: Bool { replication.isDetached }

  /// The leaving process for whose name this node has had to wait.
  package var predecessor: MemberKey? { names.predecessor }

  package var replicationWaitCount: Int { queries.replication.waits.count }
  /// The number of name takeovers that are being tracked.
  package var takeoverCount: Int { names.takeovers.count }
  /// The maximum number of lock packets sent at one deadline, excluding packets to relays.
  package var lockPacketLimit: Int {
    let leaseCount = locks.rings.count { $0.majority != nil } + (locks.isInUse ? 2 : 0)
    // The rounds for a pre-vote, for the lease and for its claims can follow each other at once.
    return (locks.sessions.isEmpty ? 0 : Locks.packetLimit + 1) + 3 * leaseCount
      * node.livePeerCount
  }

  /// The maximum number of members that get this node's leave in packets at one deadline.
  package var leaveNoticeLimit: Int { hasLeft ? Leaving.notifyLimit : 0 }

  /// The maximum number of missing seeds that the node calls at one deadline.
  package var seedCallLimit: Int { locks.isInUse ? heartbeats.seeds.count : 0 }

  /// The highest epoch that the node knows for a lock.
  package func knownEpoch(of id: LockID) -> LockEpoch { locks.memory.epoch(of: id) }

  /// Returns when this node last started or accepted a claim to a lock.
  package func promiseTime(of id: LockID) -> Instant { locks.memory.promiseTime(of: id) }

  /// The earliest timer, found by scanning all timers instead of using cached deadlines.
  package var earliestDue: Instant {
    var earliest = Instant.never
    for session in node.streams { earliest = min(earliest, session.deadline) }
    for join in joins.pending where join.isSuspended { earliest = min(earliest, join.deadline) }
    guard !node.isSuperseded else { return earliest }
    earliest = min(earliest, heartbeats.nextDue, detector.rings.dueAt, detector.muteCheck.dueAt)
    earliest = min(
      earliest,
      statuses.pending.dueAt,
      names.check?.retryAt ?? .never,
      messaging.nextDue
    )
    earliest = min(earliest, replication.nextDue)
    for observation in detector.observations { earliest = min(earliest, observation.dueAt) }
    for index in detector.suspicions.indices {
      earliest = min(earliest, detector.suspicions[index].dueAt)
      // Suspects beyond the batch limit wait for the next batch.
      let pingAt = detector.suspicions[index].nextPingAt
      let nextBatchAt = node.clock.advanced(by: max(node.interval.sixteenth, .nanoseconds(1)))
      earliest = min(earliest, pingAt > node.clock ? pingAt : nextBatchAt)
    }
    earliest = min(earliest, detector.exits.nextDue)
    for challenge in detector.challenges.pending { earliest = min(earliest, challenge.dueAt) }
    for wait in queries.replication.waits { earliest = min(earliest, wait.dueAt) }
    for reach in queries.reachability.checks { earliest = min(earliest, reach.deadline) }
    for takeover in names.takeovers { earliest = min(earliest, takeover.dueAt) }
    earliest = min(earliest, locks.earliestTimer, queries.checkups.nextDue)
    return node.phase == .active ? min(earliest, state.nextDue) : earliest
  }

  /// The pending waits for replication, with their target versions.
  package var pendingReplicationWaits: [(ticket: ReplicationTicket, version: Version)] {
    queries.replication.waits.map { ($0.ticket, $0.version) }
  }

  /// The open suspicions, sorted by member key.
  package var openSuspicions: [Suspicion] {
    detector.suspicions.indices.map { detector.suspicions[$0] }.sorted { $0.key < $1.key }
  }

  /// Whether a relayed request is still stored after its timeout.
  package var hasStaleRelay: Bool { inquiries.relays.contains { $0.expiresAt <= node.clock } }

  /// Returns whether this node itself suspects a member that has not refuted the suspicion yet.
  package func suspects(_ key: MemberKey) -> Bool {
    detector.observations.index(of: key).map { detector.observations[$0].isSuspected } ?? false
  }

  /// Returns the version of this node's replica of an instance, or nil if the instance is unknown.
  package func version(of key: MemberKey) -> Version? {
    node.members.slot(of: key).map { node.members.state($0).version }
  }

  /// Returns whether an instance's replica is complete, or nil if the instance is unknown.
  ///
  /// A complete replica has everything that the owner had at the replica's version.
  package func isReplicaComplete(_ key: MemberKey) -> Bool? {
    node.members.slot(of: key).map {
      node.members.state($0).version >= node.members.state($0).horizon
    }
  }

  /// Returns an instance's entry for a key in O(1), or nil if it is missing or deleted.
  package func entry(_ key: String, of member: MemberKey) -> Entry? {
    guard let slot = node.members.slot(of: member),
      let entry = node.members.state(slot).visible.find(key),
      !entry.isDeleted, !entry.isReserved
    else { return nil }
    return entry.entry
  }

  package func status(of key: MemberKey) -> MemberStatus? {
    node.members.slot(of: key).map { node.members.status($0) }
  }

  /// Returns when the last packet arrived directly from a member, or zero if none has.
  package func heardAt(_ key: MemberKey) -> Instant {
    node.members.slot(of: key).map { node.members.heardAt($0) } ?? .zero
  }

  /// Calls `body` with each member's instance and status, in the order of their keys.
  package func forEachStatus(_ body: (MemberKey, MemberStatus) -> Void) {
    for position in 0..<node.members.count {
      body(node.members.key(at: position), node.members[node.members.slot(at: position)].status)
    }
  }

  /// The engine's current resource usage.
  package var resourceUsage: ResourceUsage {
    ResourceUsage(
      members: node.members.count,
      memberTombstones: node.tombstones.count,
      streams: node.streams.count,
      streamBytes: node.streams.bufferedSize + node.streams.unsentSize,
      stagedBytes: replication.stagedSize,
      packets: node.outbox.packets.count,
      pendingRequests: inquiries.relays.count + detector.challenges.pending.count
        + queries.replication.waits.count
        + queries.reachability.checks.count + names.takeovers.count,
      exchanges: replication.exchangeCount
    )
  }

  /// Returns whether another member could confirm a suspicion of `suspected`.
  ///
  /// Such a member is a live, unsuspected peer that was heard from at or after `time`.
  package func hasHealthyPeer(besides suspected: MemberKey, heardSince time: Instant) -> Bool {
    (0..<node.members.count).contains { slot in
      let key = node.members.key(inSlot: slot)
      return key != node.key && key != suspected && node.members.isLive(slot)
        && !node.members.isSuspected(slot)
        && node.members.heardAt(slot) >= time
    }
  }

  /// Returns whether any member except `others` has this address.
  package func hasMember(at endpoint: Endpoint, besides others: [MemberKey] = []) -> Bool {
    (0..<node.members.count).contains { slot in
      node.members.endpoint(inSlot: slot) == endpoint
        && !others.contains(node.members.key(inSlot: slot))
    }
  }
}

/// The resources that an engine is using, by kind.
package struct ResourceUsage: Sendable, Hashable {
  package var members: Int
  package var memberTombstones: Int
  package var streams: Int
  /// The bytes of partly received messages and of unsent data.
  package var streamBytes: Int
  /// The bytes of partly received snapshots.
  package var stagedBytes: Int
  /// The number of queued packets.
  package var packets: Int
  /// The number of relayed requests, challenges, replication waits, reachability checks and
  /// takeovers.
  package var pendingRequests: Int
  /// The number of tracked exchanges and pulls.
  package var exchanges: Int
}
