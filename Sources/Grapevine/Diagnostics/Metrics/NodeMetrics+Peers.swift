import GrapevineCore

// Defines the metrics on failure detection, and those for each peer.
extension NodeMetrics {
  func listDetection(in list: inout FamilyList) {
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
    list.family("grapevine_downs_total", .counter, "Members that went down, by how it was found.") {
      $0.add(detections.exit, (.by, "exit"))
      $0.add(detections.silence, (.by, "silence"))
      $0.add(detections.report, (.by, "report"))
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
      drainOverrunCount
    )
    failures.list(in: &list)
  }

  func listPeers(in list: inout FamilyList) {
    let help = "Time for which the peer's changes have failed to arrive, from 10 seconds on."
    list.family("grapevine_replica_stalled_seconds", .gauge, help) { samples in
      for stall in stalledReplicas {
        let seconds: Double = Duration(stall.duration).inSeconds
        samples.add(seconds, (.peer, stall.member.name), (.reason, stall.reason.rawValue))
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

extension Duration {
  /// The length in seconds.
  fileprivate var inSeconds: Double {
    Double(components.seconds) + Double(components.attoseconds) / 1e18
  }
}
