public import GrapevineCore
public import GrapevineSharding
package import GrapevineTransport

/// A snapshot of a node's metrics: its counters, the size of its state, and its connection to every
/// other member.
///
/// You can read the counters of ``/GrapevineCore/GossipMetrics`` directly, as in
/// `node.metrics.packetsOut`.
@dynamicMemberLookup
public struct NodeMetrics: Sendable, Hashable, Codable {
  /// The node's identity.
  public let id: MemberID
  /// The address that the node advertises.
  public let address: Endpoint
  /// The node's role in shard placement.
  public let state: PeerState
  /// The node's incarnation, which rises when it refutes a suspicion or changes its address.
  public let incarnation: UInt64
  /// The version of the node's own state.
  public let version: Version
  /// A hash of all state that the node holds; equal fingerprints mean equal state.
  public let fingerprint: UInt64
  /// The factor by which the node raises its suspicion threshold because its process runs late;
  /// normally 1.
  public let healthMultiplier: Int
  /// The number of members that the node knows.
  public let members: MemberCounts
  /// The amount of state that the node holds.
  public let entries: StateCounts
  /// The number of locks that the node holds.
  public let heldLockCount: Int
  /// The node's votes in each of its rings with a majority; nil only in metrics decoded from a
  /// release without majority locks.
  public let majorities: [Majority]?
  /// Whether the node waits to take locks because most members don't answer; nil only in metrics
  /// decoded from a release without `gossip.minorityWait`.
  public let isInMinority: Bool?
  /// The members whose changes don't arrive; nil only in metrics decoded from an older release.
  public let stalledReplicas: [StalledReplica]?
  /// The node's ``Node/problems``; nil only in metrics decoded from an older release.
  public let problems: [Problem]?
  /// How often the work on a lock's key outlasted its drain period; nil only in metrics decoded
  /// from a release without this counter.
  public let drainOverrunCount: Int?
  /// How often a typed key or message was skipped because it didn't decode; nil only in metrics
  /// decoded from a release without this counter.
  public let undecodableValueCount: Int?
  /// The failures of handlers, loads and watchers; nil only in metrics decoded from a release
  /// without these counters.
  public let failures: Failures?
  /// The members that went down, counted by detection method; nil only in metrics decoded from a
  /// release without fast detection.
  public let detections: DetectionCounts?
  /// The number of members to which the node has a liveness connection; nil only in
  /// metrics decoded from a release without fast detection.
  public let livenessConnectionCount: Int?
  /// The number of watchers and event streams.
  public let subscriberCount: Int
  /// The number of peer observers, which the node notifies when its shard members change.
  public let peerObserverCount: Int
  /// The protocol's counters since the node started.
  public let counters: GossipMetrics
  /// The sockets' counters since the node started.
  public let sockets: SocketMetrics
  /// The encryption's counters; nil if the node has no sealer.
  public let sealing: SealingMetrics?
  /// The counters of messages; nil only in metrics decoded from a release without messages.
  public let messages: ClusterMessage.Metrics?
  /// The connection to each other member that the node knows, sorted by name.
  public package(set) var peers: [PeerReport]

  /// The protocol counter with this name.
  public subscript<Value>(dynamicMember path: KeyPath<GossipMetrics, Value>) -> Value {
    counters[keyPath: path]
  }
}

extension NodeMetrics {
  /// The same metrics without ``peers``, so that ``families`` has no per-member series.
  ///
  /// There are about eight such series for each live member. In a cluster of 1,000 nodes, each node
  /// exports 8,000 of them, and a Prometheus server that scrapes all nodes stores 8 million.
  ///
  /// ```swift
  /// let page = node.metrics.withoutPeers.prometheusText()
  /// ```
  public var withoutPeers: NodeMetrics {
    var metrics = self
    metrics.peers = []
    return metrics
  }
}

extension NodeMetrics: CustomStringConvertible {
  /// A one-line summary with the details that help in a bug report.
  public var description: String {
    """
    \(id) at \(address), \(state): members \(members.live) live (\(members.accused) suspected), \
    \(members.down) down, \(members.left) left, \(members.buried) tombstones; \
    \(entries.entries) entries in \(entries.size) B, version \(version), incarnation \
    \(incarnation), fingerprint 0x\(String(fingerprint, radix: 16)), health multiplier \
    \(healthMultiplier); \(counters); \(sockets)\(sealing.map { "; \($0)" } ?? "")
    """
  }
}

extension Node {
  /// A snapshot of the node's metrics.
  ///
  /// To read only counters, ``counters`` is cheaper.
  ///
  /// - Complexity: O(members × log members + entries of this node that some member lacks).
  public var metrics: NodeMetrics {
    let (engine, now) = runtime.copyEngine()
    let report = engine.report(now: now)
    return NodeMetrics(
      id: report.id,
      address: report.endpoint,
      state: shardState,
      incarnation: report.incarnation,
      version: report.version,
      fingerprint: report.fingerprint,
      healthMultiplier: report.healthMultiplier,
      members: report.members,
      entries: report.state,
      heldLockCount: report.locks.heldCount,
      majorities: report.locks.majorities.map(NodeMetrics.Majority.init),
      isInMinority: report.locks.isInMinority,
      stalledReplicas: report.stalls.map(NodeMetrics.StalledReplica.init),
      problems: problems,
      drainOverrunCount: hub.drainOverrunCount,
      undecodableValueCount: hub.decodingFailures.count,
      failures: hub.failures.counts,
      detections: report.detections,
      livenessConnectionCount: report.livenessConnectionCount,
      subscriberCount: hub.subscriberCount,
      peerObserverCount: peerPublisher.observerCount,
      counters: report.metrics,
      sockets: SocketMetrics(runtime.transportMetrics),
      sealing: sealingMetrics,
      messages: messageMetrics,
      peers: report.peers
    )
  }

  /// The protocol's counters since the node started; O(1).
  public var counters: GossipMetrics { runtime.inspectEngine { engine, _ in engine.metrics } }

  /// The resources that the engine currently holds on behalf of other members.
  package var holdings: ResourceUsage {
    runtime.inspectEngine { engine, _ in engine.resourceUsage }
  }

  /// The sockets' counters of non-fatal errors.
  package var transportMetrics: TransportMetrics { runtime.transportMetrics }
}

extension Node: CustomStringConvertible {
  /// The node's name and address, as in `web-1 at 10.0.0.7:7000`.
  public var description: String { "\(name) at \(address)" }
}
