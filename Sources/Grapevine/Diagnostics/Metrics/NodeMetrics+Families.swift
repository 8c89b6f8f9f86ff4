import GrapevineCore
import GrapevineSharding

/// Lists all metrics, and defines those on the node itself.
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
    messages.list(in: &list)
    listPeers(in: &list)
    return list.families + problems.families()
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
    list.gauge(
      "grapevine_liveness_connections",
      "Members to which this node has a liveness connection.",
      livenessConnectionCount
    )
    list.gauge("grapevine_subscribers", "Watchers and event streams.", subscriberCount)
    list.gauge("grapevine_peer_observers", "Observers of the shard members.", peerObserverCount)
  }

  private func listState(in list: inout FamilyList) {
    list.counter(
      "grapevine_values_undecodable_total",
      "Values of keys and messages that were skipped because they did not decode.",
      undecodableValueCount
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
    func family(_ name: String, _ help: String, _ value: (MajorityStatus) -> Int) {
      list.family(name, .gauge, help) { samples in
        for majority in majorities {
          samples.add(value(majority), (.lockRing, majority.ring))
        }
      }
    }
    family("grapevine_majority_reached", "1 if this node has a lease from a majority of the ring.")
    {
      $0.state == .reached ? 1 : 0
    }
    family("grapevine_majority_votes", "Votes in the latest round.") { $0.voteCount }
    family("grapevine_majority_votes_needed", "Votes that a round needs.") { $0.quorum }
    family("grapevine_majority_mistakes", "Settings that could give a key two holders.") {
      $0.mistakes.count
    }
    list.gauge(
      "grapevine_in_minority",
      "1 if this node waits to take locks because most members don't answer.",
      isInMinority ? 1 : 0
    )
  }
}
