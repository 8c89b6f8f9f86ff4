import GrapevineCore
import GrapevineSharding

/// Defines the name, help text and labels of each metric that a node exports.
extension NodeMetrics {
  /// All metrics, in a fixed order: the basis of ``prometheusText(labels:)`` and of other
  /// exporters.
  ///
  /// A metric that currently has no samples is omitted. `docs/operations/metrics.md` describes each
  /// metric.
  ///
  /// - Complexity: O(members).
  public var families: [MetricFamily] {
    var list = FamilyList()
    listNode(in: &list)
    listTraffic(in: &list)
    listMessages(in: &list)
    listFailures(in: &list)
    listSealing(in: &list)
    listDetection(in: &list)
    listState(in: &list)
    listMajorities(in: &list)
    messages?.list(in: &list)
    listPeers(in: &list)
    return list.families
  }

  private func listNode(in list: inout FamilyList) {
    list.family("grapevine_node_info", .gauge, "Identity and address of this node; always 1.") {
      $0.add(
        1,
        (.node, id.name),
        (.generation, "\(id.generation)"),
        (.address, "\(address)"),
        (.state, state.description)
      )
    }
    list.family("grapevine_members", .gauge, "Known members by status, this node included.") {
      $0.add(members.live - members.leaving, (.state, "live"))
      $0.add(members.leaving, (.state, "leaving"))
      $0.add(members.down, (.state, "down"))
      $0.add(members.left, (.state, "left"))
      $0.add(members.buried, (.state, "buried"))
    }
    list.gauge("grapevine_participants", "Live members that own shard keys.", members.participants)
    list.gauge(
      "grapevine_accused_members",
      "Live members that an observer suspects.",
      members.accused
    )
    // A gauge is a `Double`, which is exact only below 2^53, so export 48 bits.
    list.family(
      "grapevine_fingerprint",
      .gauge,
      "Low 48 bits of a hash of all state; equal on nodes that hold the same."
    ) { $0.add(fingerprint & 0xFFFF_FFFF_FFFF) }
    list.family("grapevine_incarnation", .gauge, "Incarnation of this node.") {
      $0.add(incarnation)
    }
    list.family("grapevine_state_version", .gauge, "Version of this node's own state.") {
      $0.add(version)
    }
    list.gauge(
      "grapevine_health_multiplier",
      "Factor on the suspicion threshold while this process runs late.",
      healthMultiplier
    )
    list.gauge("grapevine_locks_held", "Locks that this node holds.", heldLockCount)
    if let livenessConnectionCount {
      list.gauge(
        "grapevine_liveness_connections",
        "Members to which this node has a liveness connection.",
        livenessConnectionCount
      )
    }
    list.gauge("grapevine_subscribers", "Watchers and event streams.", subscriberCount)
    list.gauge("grapevine_peer_observers", "Observers of the shard members.", peerObserverCount)
  }

  private func listTraffic(in list: inout FamilyList) {
    list.family("grapevine_packets_total", .counter, "Packets.") {
      $0.add(counters.packetsIn, (.direction, "in"))
      $0.add(counters.packetsOut, (.direction, "out"))
    }
    list.family("grapevine_packet_bytes_total", .counter, "Payload bytes of packets.") {
      $0.add(counters.packetBytesIn, (.direction, "in"))
      $0.add(counters.packetBytesOut, (.direction, "out"))
    }
    list.family("grapevine_streams_total", .counter, "Streams, by the side that opened them.") {
      $0.add(counters.streamsIn, (.direction, "in"))
      $0.add(counters.streamsOut, (.direction, "out"))
    }
    list.family("grapevine_stream_bytes_total", .counter, "Payload bytes of streams.") {
      $0.add(counters.streamBytesIn, (.direction, "in"))
      $0.add(counters.streamBytesOut, (.direction, "out"))
    }
    list.gauge(
      "grapevine_stream_queue_peak_bytes",
      "Most bytes that ever waited in one stream for its socket.",
      counters.streamQueuePeak
    )
    list.counter(
      "grapevine_stream_fallbacks_total",
      "Streams opened because packets did not deliver state.",
      counters.streamFallbacks
    )
    list.counter(
      "grapevine_streams_failed_total",
      "Streams that ended before their work was done.",
      counters.streamsFailed
    )
    list.counter(
      "grapevine_streams_refused_total",
      "Inbound streams refused.",
      counters.streamsRefused
    )
  }

  private func listMessages(in list: inout FamilyList) {
    let kinds: [(kind: String, in: Int, out: Int)] = [
      ("heartbeat", counters.heartbeatsIn, counters.heartbeatsOut),
      ("digest", counters.digestsIn, counters.digestsOut),
      ("delta", counters.deltasIn, counters.deltasOut),
      ("push", counters.pushPacketsIn, counters.pushPacketsOut),
      ("ping", counters.pingsIn, counters.pingsOut),
      ("ping_request", counters.relaysIn, counters.relaysOut),
      ("request", counters.requestsIn, counters.requestsOut),
    ]
    list.family("grapevine_messages_total", .counter, "Messages by kind.") {
      for (kind, received, sent) in kinds {
        $0.add(received, (.kind, kind), (.direction, "in"))
        $0.add(sent, (.kind, kind), (.direction, "out"))
      }
      $0.add(counters.acksIn, (.kind, "ack"), (.direction, "in"))
      $0.add(counters.repliesIn, (.kind, "reply"), (.direction, "in"))
    }
    list.family(
      "grapevine_delta_entries_total",
      .counter,
      "Keys of members received and applied, or sent."
    ) {
      $0.add(counters.entriesIn, (.direction, "in"))
      $0.add(counters.entriesOut, (.direction, "out"))
    }
    list.counter("grapevine_pushes_total", "Pushes started by this node.", counters.pushesOut)
    list.counter(
      "grapevine_pushes_new_total",
      "Pushes received that contained something new.",
      counters.pushesNew
    )
    list.gauge(
      "grapevine_push_hops",
      "Hops that the last push with something new took.",
      counters.pushHopsLast
    )
    list.counter(
      "grapevine_pulls_total",
      "Times that this node asked a peer at once for more.",
      counters.pullsOut
    )
    list.counter(
      "grapevine_detachments_total",
      "Times that this node found its link full, and began to pull changes at its own pace.",
      counters.detachments
    )
    list.counter("grapevine_snapshots_total", "Snapshots applied.", counters.snapshotsIn)
  }

  private func listFailures(in list: inout FamilyList) {
    list.family("grapevine_drops_total", .counter, "Received messages dropped, by reason.") {
      for reason in GossipMetrics.DropReason.allCases {
        $0.add(counters.drops[reason], (.reason, reason.label))
      }
    }
    list.family(
      "grapevine_send_failures_total",
      .counter,
      "Packets not sent, or sent in fragments, by reason."
    ) {
      for reason in SocketMetrics.SendFailure.allCases {
        $0.add(sockets.failedSends[reason] ?? 0, (.reason, reason.rawValue))
      }
      $0.add(counters.packetsDiscarded, (.reason, "queue_full"))
    }
    list.family("grapevine_receive_failures_total", .counter, "Failed receives, by reason.") {
      $0.add(sockets.truncatedReceives, (.reason, "truncated"))
      $0.add(sockets.failedReceives, (.reason, "error"))
    }
    list.family("grapevine_accept_failures_total", .counter, "Failed accepts, by reason.") {
      $0.add(sockets.failedAccepts, (.reason, "error"))
      $0.add(sockets.exhaustedAccepts, (.reason, "exhausted"))
    }
    list.family("grapevine_tunnels_total", .counter, "Connections that carried packets over TCP.") {
      $0.add(sockets.takenTunnels, (.direction, "in"))
      $0.add(sockets.openedTunnels, (.direction, "out"))
    }
    list.counter(
      "grapevine_tunnels_failed_total",
      "Connections for packets that did not open or broke.",
      sockets.failedTunnels
    )
    list.family(
      "grapevine_tunnels_refused_total",
      .counter,
      "Connections for packets that this node closed, by reason."
    ) {
      for reason in SocketMetrics.TunnelRefusal.allCases {
        $0.add(sockets.refusedTunnels[reason] ?? 0, (.reason, reason.rawValue))
      }
    }
    list.counter(
      "grapevine_limit_refusals_total",
      "Updates refused because a limit was reached.",
      counters.stateRefused
    )
    list.counter(
      "grapevine_graves_hit_total",
      "Updates rejected by a member tombstone.",
      counters.gravesHit
    )
    list.counter(
      "grapevine_pauses_total",
      "Times that this process did not run for an interval.",
      counters.pauses
    )
  }

  private func listSealing(in list: inout FamilyList) {
    guard let sealing else { return }
    list.family("grapevine_sealed_packets_total", .counter, "Encrypted packets.") {
      $0.add(sealing.packetsOpened, (.direction, "in"))
      $0.add(sealing.packetsSealed, (.direction, "out"))
    }
    list.family("grapevine_sealed_records_total", .counter, "Encrypted records of streams.") {
      $0.add(sealing.recordsOpened, (.direction, "in"))
      $0.add(sealing.recordsSealed, (.direction, "out"))
    }
    list.family("grapevine_plain_packets_total", .counter, "Unencrypted packets.") {
      $0.add(sealing.packetsTakenPlain, (.direction, "in"))
      $0.add(sealing.packetsSentPlain, (.direction, "out"))
    }
    list.family(
      "grapevine_seal_refusals_total",
      .counter,
      "Packets and streams refused because of their encryption, by reason."
    ) {
      for fault in SealFault.allCases {
        let reason = fault.rawValue.snakeCased
        $0.add(sealing.refusedPackets[fault], (.on, "packet"), (.reason, reason))
        $0.add(sealing.refusedStreams[fault], (.on, "stream"), (.reason, reason))
      }
    }
    list.counter(
      "grapevine_seal_failures_total",
      "Packets not sent because they could not be encrypted.",
      sealing.packetsNotSealed
    )
    list.gauge(
      "grapevine_seal_sessions",
      "Encryption sessions of other members in memory.",
      sealing.sessions
    )
  }

  private func listDetection(in list: inout FamilyList) {
    list.counter(
      "grapevine_suspicions_total",
      "Silent members that this node began to probe.",
      counters.suspicions
    )
    list.family(
      "grapevine_suspicions_cleared_total",
      .counter,
      "Silent members that only an indirect probe or a stream reached."
    ) {
      $0.add(counters.relayAnswers, (.by, "relay"))
      $0.add(counters.streamAnswers, (.by, "stream"))
    }
    list.counter(
      "grapevine_accusations_total",
      "Members suspected because they answered no probe.",
      counters.accusationsOut
    )
    list.counter(
      "grapevine_verdicts_total",
      "Members that this node itself declared down.",
      counters.verdictsOut
    )
    list.counter(
      "grapevine_lone_verdicts_total",
      "Members declared down on a single observer's suspicion.",
      counters.loneVerdicts
    )
    if let detections {
      list.family("grapevine_downs_total", .counter, "Members that went down, by how it was found.")
      {
        $0.add(detections.exit, (.by, "exit"))
        $0.add(detections.silence, (.by, "silence"))
        $0.add(detections.report, (.by, "report"))
      }
    }
    list.counter(
      "grapevine_refutations_total",
      "Suspicions that this node refuted.",
      counters.refutations
    )
    list.counter(
      "grapevine_challenges_total",
      "Reports that a member is down, checked with it first.",
      counters.challengesOut
    )
    list.counter(
      "grapevine_challenges_refuted_total",
      "Reports of a member being down that it refuted.",
      counters.challengesRefuted
    )
    list.counter(
      "grapevine_flaps_total",
      "Members that came back after they were down or had left.",
      counters.flaps
    )
    list.counter("grapevine_locks_granted_total", "Locks obtained.", counters.locksGranted)
    list.counter(
      "grapevine_locks_contested_total",
      "Locks given up because another member held them too.",
      counters.locksContested
    )
    list.counter(
      "grapevine_lock_drain_overruns_total",
      "Times that work on a key outlasted its drain period.",
      drainOverrunCount ?? 0
    )
    failures?.list(in: &list)
  }

  private func listState(in list: inout FamilyList) {
    list.counter(
      "grapevine_values_undecodable_total",
      "Values of keys and messages that were skipped because they did not decode.",
      undecodableValueCount ?? 0
    )
    list.family("grapevine_entries", .gauge, "Keys of all members, by kind.") {
      $0.add(entries.entries, (.kind, "live"))
      $0.add(entries.tombstones, (.kind, "tombstone"))
    }
    list.gauge("grapevine_state_bytes", "Memory that all state takes.", entries.size)
    list.counter(
      "grapevine_compactions_total",
      "Times that this node dropped its own old tombstones.",
      counters.compactions
    )
  }

  private func listMajorities(in list: inout FamilyList) {
    func family(_ name: String, _ help: String, _ value: (Majority) -> Int) {
      list.family(name, .gauge, help) { samples in
        for majority in majorities ?? [] {
          samples.add(value(majority), (.lockRing, majority.ring))
        }
      }
    }
    family("grapevine_majority_reached", "1 if this node has a lease from a majority of the ring.")
    {
      $0.isReached ? 1 : 0
    }
    family("grapevine_majority_votes", "Votes in the latest round.") { $0.voteCount }
    family("grapevine_majority_votes_needed", "Votes that a round needs.") { $0.neededVoteCount }
    family("grapevine_majority_mistakes", "Settings that could give a key two holders.") {
      $0.mistakes.count
    }
    list.gauge(
      "grapevine_in_minority",
      "1 if this node waits to take locks because most members don't answer.",
      isInMinority == true ? 1 : 0
    )
  }

  private func listPeers(in list: inout FamilyList) {
    let help = "Time for which the peer's changes have failed to arrive, from 10 seconds on."
    list.family("grapevine_replica_stalled_seconds", .gauge, help) { samples in
      for stall in stalledReplicas ?? [] {
        samples.add(stall.duration.inSeconds, (.peer, stall.member.name), (.reason, stall.reason))
      }
    }
    let live = peers.filter(\.isLive)
    /// Adds a gauge with a sample for each live peer for which `value` is not nil.
    func family(_ name: String, _ help: String, _ value: (PeerReport) -> Double?) {
      list.family(name, .gauge, help) { samples in
        for peer in live {
          guard let value = value(peer) else { continue }
          samples.add(value, (.peer, peer.id.name))
        }
      }
    }
    family("grapevine_peer_phi", "Suspicion level of the peer, if this node observes it.") {
      $0.phi
    }
    family(
      "grapevine_peer_missed_heartbeats",
      "Recent heartbeats missed, if this node observes the peer."
    ) { $0.missedHeartbeats.map(Double.init) }
    family("grapevine_peer_silence_seconds", "Time since the last packet from the peer.") {
      $0.silence?.inSeconds
    }
    family("grapevine_peer_round_trip_seconds", "Round-trip time of the last answered ping.") {
      $0.roundTrip?.inSeconds
    }
    family("grapevine_peer_accused", "1 if an observer suspects the peer.") {
      $0.isAccused ? 1 : 0
    }
    family("grapevine_peer_version", "Version of the peer's state that this node holds.") {
      Double($0.version)
    }
    family(
      "grapevine_peer_lag_versions",
      "Versions of the peer's state that this node lacks."
    ) { Double($0.versionLag) }
    family(
      "grapevine_peer_unconfirmed_versions",
      "Versions of this node's state that the peer has not confirmed."
    ) { Double($0.unconfirmedVersions) }
    family(
      "grapevine_peer_unconfirmed_bytes",
      "Bytes of keys and values that the peer has not confirmed."
    ) { Double($0.unconfirmedBytes) }
    family("grapevine_peer_state_bytes", "Memory that the peer's state takes.") {
      Double($0.stateSize)
    }
    family("grapevine_peer_flaps", "Times that the peer came back after it was down or had left.") {
      Double($0.flaps)
    }
  }
}

extension GossipMetrics.DropReason {
  /// The reason as the value of a label.
  var label: String { "\(self)".snakeCased }
}

extension String {
  /// This camel-case name converted to snake case.
  fileprivate var snakeCased: String {
    var words = ""
    var last: Character?
    for character in self {
      if character.isUppercase, last?.isLowercase == true { words += "_" }
      words += character.lowercased()
      last = character
    }
    return words
  }
}

extension Duration {
  /// The length in seconds.
  fileprivate var inSeconds: Double {
    Double(components.seconds) + Double(components.attoseconds) / 1e18
  }
}
