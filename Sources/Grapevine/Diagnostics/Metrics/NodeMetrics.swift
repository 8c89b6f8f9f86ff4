public import GrapevineCore
package import GrapevineSharding
package import GrapevineTransport

/// A snapshot of a node's metrics: its counters, the size of its state, and its connection to every
/// other member.
///
/// Export it with ``prometheusText(labels:)``, or read its ``families``. You can also read the
/// counters of ``/GrapevineCore/GossipMetrics`` directly, as in `node.metrics.packetsOut`.
@dynamicMemberLookup
public struct NodeMetrics: Sendable, Hashable {
  package let id: MemberID
  package let address: Endpoint
  package let state: PeerState
  package let incarnation: UInt64
  package let version: Version
  package let fingerprint: UInt64
  package let healthMultiplier: Int
  package let members: MemberCounts
  package let entries: StateCounts
  package let heldLockCount: Int
  package let majorities: [MajorityStatus]
  package let isInMinority: Bool
  package let stalledReplicas: [ReplicaStall]
  package let problems: [Problem]
  package let drainOverrunCount: Int
  package let undecodableValueCount: Int
  package let failures: Failures
  package let detections: DetectionCounts
  package let livenessConnectionCount: Int
  package let subscriberCount: Int
  package let peerObserverCount: Int
  package let counters: GossipMetrics
  package let sockets: TransportMetrics
  /// The encryption's counters; nil if the node has no sealer.
  package let sealing: SealingMetrics?
  package let messages: ClusterMessage.Metrics
  /// The connection to each other member that the node knows, sorted by name.
  package var peers: [PeerReport]

  /// The protocol counter with this name.
  public subscript<Value>(dynamicMember path: KeyPath<GossipMetrics, Value>) -> Value {
    counters[keyPath: path]
  }
}

extension NodeMetrics {
  /// The same metrics without the series for each member.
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
      majorities: report.locks.majorities,
      isInMinority: report.locks.isInMinority,
      stalledReplicas: report.stalls,
      problems: problems,
      drainOverrunCount: hub.drainOverrunCount,
      undecodableValueCount: hub.decodingFailures.count,
      failures: hub.failures.counts,
      detections: report.detections,
      livenessConnectionCount: report.livenessConnectionCount,
      subscriberCount: hub.subscriberCount,
      peerObserverCount: peerPublisher.observerCount,
      counters: report.metrics,
      sockets: runtime.transportMetrics,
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
