// Builds the engine's diagnostic report for metrics and status pages.
extension Engine {
  /// Returns a snapshot of the diagnostics, with peers sorted by name.
  ///
  /// - Complexity: O(members × log members + entries of this node that some peer lacks).
  package func report(now: Instant) -> EngineReport {
    let own = node.members[node.slot]
    let backlog = Backlog(own.state, after: lowestConfirmedVersion)
    var peers: [PeerReport] = []
    peers.reserveCapacity(node.members.count)
    for slot in 0..<node.members.count where node.members.key(inSlot: slot) != node.key {
      peers.append(report(on: slot, backlog, now: max(now, node.clock)))
    }
    return EngineReport(
      id: own.id,
      endpoint: own.endpoint,
      incarnation: own.status.incarnation,
      version: own.state.version,
      fingerprint: node.members.fingerprint,
      healthMultiplier: detector.health.multiplier,
      members: memberCounts,
      state: stateCounts,
      peers: peers.sorted { $0.id < $1.id },
      connectivity: connectivity(now: now),
      locks: LockReport(
        heldCount: locks.claims.count { $0.value.isHeld },
        majorities: majorities(now: now),
        isInMinority: majorities(now: now).contains { $0.obstacle != nil && !$0.goesOn }
      ),
      stalls: replication.stalls(node).sorted { $0.member < $1.member },
      detections: node.outbox.detections,
      livenessConnectionCount: liveness.outboundCount,
      metrics: node.metrics
    )
  }

  private var lowestConfirmedVersion: Version {
    var least = Version.max
    for slot in 0..<node.members.count
    where node.members.key(inSlot: slot) != node.key && node.members.isLive(slot) {
      least = min(least, node.members[slot].confirmedVersion)
    }
    return least
  }

  private func report(on slot: Int, _ backlog: Backlog, now: Instant) -> PeerReport {
    let record = node.members[slot]
    let observation = record.isLive ? detector.observations.index(of: record.key) : nil
    let schedule = observation.map { detector.observations[$0].schedule }
    let silence = record.heardAt == .zero ? nil : now.since(record.heardAt)
    let lag =
      record.announcedVersion > record.state.version
      ? record.announcedVersion - record.state.version : 0
    let isBehind = record.isLive && record.confirmedVersion < backlog.version
    return PeerReport(
      id: record.id,
      address: record.endpoint,
      isLive: record.isLive,
      isAccused: record.isLive && node.members.isSuspected(slot),
      phi: observation.flatMap { index in
        schedule?.phi(heardAt: detector.observations[index].heardAt, now: now)
      },
      missedHeartbeats: schedule?.window.missedCount,
      silence: silence.map { Duration($0) },
      roundTrip: record.roundTrip == 0 ? nil : .microseconds(Int64(record.roundTrip)),
      version: record.state.version,
      versionLag: record.isLive ? lag : 0,
      unconfirmedVersions: isBehind ? backlog.version - record.confirmedVersion : 0,
      unconfirmedBytes: isBehind ? backlog.size(after: record.confirmedVersion) : 0,
      stateSize: record.state.footprint,
      flaps: Int(record.flapCount)
    )
  }

  private var memberCounts: MemberCounts {
    var counts = MemberCounts()
    for slot in 0..<node.members.count {
      let record = node.members[slot]
      switch record.status.state {
      case .down: counts.down += 1
      case .left: counts.left += 1
      case .alive:
        counts.live += 1
        if node.members.isSuspected(slot) { counts.accused += 1 }
        if record.state.has(ReservedKeys.leaving) {
          counts.leaving += 1
        } else if record.state.has(ReservedKeys.participant) {
          counts.participants += 1
        }
      }
    }
    counts.buried = node.tombstones.count
    return counts
  }

  private var stateCounts: StateCounts {
    var counts = StateCounts()
    for slot in 0..<node.members.count {
      let state = node.members.state(slot)
      counts.entries += state.liveCount
      counts.tombstones += state.tombstoneCount
    }
    counts.size = node.members.footprint
    return counts
  }
}

extension VersionedState {
  /// Returns whether `key` exists and is not deleted.
  func has(_ key: String) -> Bool {
    find(key).map { !$0.isDeleted } ?? false
  }
}

/// Computes how many bytes of a state a peer lacks, given the version that the peer confirmed.
private struct Backlog {
  let version: Version
  private var versions: [Version] = []
  /// Suffix sums: the size of each entry plus all later entries.
  private var sizes: [Int] = []

  init(_ state: VersionedState, after base: Version) {
    version = state.version
    guard base < version else { return }
    state.forEach(after: base) { entry in
      versions.append(entry.version)
      sizes.append(entry.size)
      return true
    }
    for index in sizes.indices.dropLast().reversed() { sizes[index] += sizes[index + 1] }
  }

  /// Returns the total size of the keys and values after `version`.
  func size(after version: Version) -> Int {
    var lower = 0
    var upper = versions.count
    while lower < upper {
      let middle = (lower + upper) / 2
      if versions[middle] > version { upper = middle } else { lower = middle + 1 }
    }
    return lower < sizes.count ? sizes[lower] : 0
  }
}
