import GrapevineSimulation
import GrapevineCore

/// Counts how often a rare code path is taken.
///
/// In a batch of runs, at least one run must take the path. Otherwise the batch proves nothing
/// about the path, and therefore fails.
package struct CoverageCounter: Sendable {
  package let name: String
  /// The counted condition, as a sentence without a final period.
  package let meaning: String
  /// Returns how often the path was taken in a run.
  let count: @Sendable (Simulation, Swarm.Coverage) -> Int

  private init(
    _ name: String,
    _ meaning: String,
    _ count: @escaping @Sendable (Simulation, Swarm.Coverage) -> Int
  ) {
    self.name = name
    self.meaning = meaning
    self.count = count
  }

  /// Creates a counter that reads the coverage recorded from actions and engine events.
  private static func recorded(
    _ name: String,
    _ meaning: String,
    _ count: @escaping @Sendable (Swarm.Coverage) -> Int
  ) -> CoverageCounter {
    CoverageCounter(name, meaning) { count($1) }
  }

  /// Creates a counter that sums an engine metric.
  private static func metric(
    _ name: String,
    _ meaning: String,
    _ count: @escaping @Sendable (GossipMetrics) -> Int
  ) -> CoverageCounter {
    CoverageCounter(name, meaning) { simulation, _ in simulation.sum(count) }
  }

  /// Creates a counter that reads the network's counters.
  private static func network(
    _ name: String,
    _ meaning: String,
    _ count: @escaping @Sendable (NetworkCounters) -> Int
  ) -> CoverageCounter {
    CoverageCounter(name, meaning) { simulation, _ in count(simulation.networkCounters) }
  }
}

extension CoverageCounter {
  /// All counters, in the order in which they are printed.
  package static let all =
    processes + networkFaults + packets + states + streams + failures + names + apiCalls
    + injectedFaults

  private static let processes = [
    recorded("quiet peace", "converged nodes sent no state for four intervals") {
      $0.idlePeriods
    },
    recorded("newcomer", "a node with a new name joined during the faults") { $0.newMembers },
    recorded("process crash", "a process crashed, and its host refused connections") {
      $0.crashes - $0.hostCrashes
    },
    recorded("host crash", "a host crashed, and nothing answered") { $0.hostCrashes },
    recorded("restart", "a process restarted under its name") { $0.restarts },
    recorded("address change", "a process restarted at another address") { $0.addressChanges },
    recorded("clock set back", "a process restarted with a lower generation") { $0.clockRollbacks },
    recorded("sleep", "a process was paused") { $0.pauses },
    metric("pause noticed", "an engine noticed that it had been paused") { $0.pauses },
    recorded("last deaths", "converged nodes crashed together") { $0.finalCrashes },
  ]

  private static let networkFaults = [
    recorded("partition", "the nodes were split in two") { $0.partitions },
    recorded("one-way partition", "a partition cut only one direction") { $0.oneWayPartitions },
    recorded("swizzle", "nodes were cut off one by one and reconnected in another order") {
      $0.swizzles
    },
    recorded("link cut", "one direction of a link was cut") { $0.cuts },
    recorded("link rule", "a link got its own latency, loss, rate or size limit") { $0.linkRules },
    recorded("black hole", "a node lost all datagrams, but its streams worked") { $0.blackHoles },
    recorded("reset", "all connections of a running node were reset") { $0.resets },
    recorded("proxy", "a proxy in front of a node was started or restarted") { $0.proxies },
    recorded("reject rule", "a firewall refused all connections of a running node") {
      $0.rejections
    },
    recorded("weather", "the conditions of the whole network changed") { $0.conditionChanges },
  ]

  private static let packets = [
    network("loss", "a datagram was lost") { $0.lost },
    network("duplicate", "a datagram arrived twice") { $0.duplicated },
    network("overtaking", "a datagram was delayed, so that later ones overtook it") {
      $0.reordered
    },
    network("cut datagram", "a datagram was sent across a partition") { $0.partitioned },
    network("size black hole", "a datagram was larger than the path allows") { $0.tooLarge },
    network("line full", "a datagram was dropped because a slow line's queue was full") {
      $0.queueFull
    },
    network("buffer full", "a datagram was dropped because a paused process's buffer was full") {
      $0.bufferFull
    },
    network("nobody there", "a datagram was sent to an address without a process") {
      $0.noReceiver
    },
    metric("queue full", "an engine dropped a packet because its queue was full") {
      $0.packetsDiscarded
    },
  ]

  private static let states = [
    metric("push", "a push brought an update") { $0.pushesNew },
    metric("pull", "a packet showed that a peer had more, and the node asked for it at once") {
      $0.pullsOut
    },
    metric("detached", "a node found its link full, and pulled at its own pace") { $0.detachments },
    metric("gap", "a section built on a version that the receiver did not have") {
      $0.drops[.gap]
    },
    metric("section refused", "a section was refused because it was prepared for another replica") {
      $0.drops[.refused]
    },
    recorded("tombstone", "a node reported that a key was deleted") { $0.deletions },
    metric("compaction", "an owner dropped its old tombstones") { $0.compactions },
    metric("snapshot taken", "a replica applied a snapshot") { $0.snapshotsIn },
    recorded("state refused", "a node had no room for another's state") { $0.refusedStates },
  ]

  private static let streams = [
    metric("stream for want of progress", "a stream was opened because packets made no progress") {
      $0.streamFallbacks
    },
    metric("stream failed", "a stream ended before the exchange was complete") { $0.streamsFailed },
    metric("stream refused", "a node already had as many inbound streams as allowed") {
      $0.streamsRefused
    },
    recorded("join failed", "joining an address failed") { $0.failedJoins },
  ]

  private static let failures = [
    metric("suspicion", "a silent member was probed") { $0.suspicions },
    metric("relay saved a member", "a silent member answered only an indirect probe") {
      $0.relayAnswers
    },
    metric("stream saved a member", "a silent member answered only by stream") {
      $0.streamAnswers
    },
    recorded("answers by stream only", "a node reported that a member answers only by stream") {
      $0.streamOnly
    },
    metric("accusation", "an observer suspected a member") { $0.accusationsOut },
    metric("refutation", "a member refuted a suspicion or a report that it is down") {
      $0.refutations
    },
    metric("verdict", "a node declared a member down") { $0.verdictsOut },
    recorded("exit", "a node found out that a member's process had ended") { $0.exits },
    metric("lone accuser's verdict", "a long suspicion by one observer was enough") {
      $0.loneVerdicts
    },
    metric("challenge", "a node checked a report that a member is down with that member") {
      $0.challengesOut
    },
    metric("challenge refuted", "the member refuted such a report") { $0.challengesRefuted },
    recorded("recovery", "a member that was down came up again") { $0.recoveries },
    recorded("expiry", "a member that was down or had left expired") { $0.expiries },
    metric("grave hit", "a member tombstone rejected an update") { $0.gravesHit },
    recorded("grave lost", "a new member tombstone replaced the oldest one") {
      $0.evictedTombstones
    },
    recorded("rejoin", "an expired member joined again") { $0.rejoins },
    metric("stale news", "an update about a previous instance or an expired member was dropped") {
      $0.drops[.stale]
    },
  ]

  private static let names = [
    recorded("replacement", "a later instance replaced a previous one") { $0.replacements },
    recorded("generation raised", "a process took a higher generation than a previous instance") {
      $0.raisedGenerations
    },
    recorded("twin", "a process started under the name of a running one") { $0.duplicates },
    recorded("name conflict", "a node reported that another process has its name") {
      $0.nameConflicts
    },
    recorded("supersession", "a process gave up its name to another") { $0.supersessions },
  ]

  private static let injectedFaults = InjectedFaults.Site.allCases.map { site in
    CoverageCounter("quirk \(site.rawValue)", "an engine made this unusual choice") {
      simulation,
      _ in
      simulation.injectedFaultCount(at: site)
    }
  }

  private static let apiCalls = [
    recorded("refused write", "a write exceeded a limit, or came after the node had left") {
      $0.refusedWrites
    },
    recorded("long key", "a write was refused because its key was too long") { $0.refusedKeys },
    recorded("spread", "a node learned that its changes were replicated to all") {
      $0.completedReplications
    },
    recorded("unfinished spread", "a wait for replication ended with members missing") {
      $0.incompleteReplications
    },
    recorded("leaving", "a member announced that it is about to leave") { $0.leaveAnnouncements },
    recorded("leave", "a member left") { $0.leaves },
    recorded("unheard leave", "no member acknowledged a leave") { $0.unacknowledgedLeaves },
  ]
}
