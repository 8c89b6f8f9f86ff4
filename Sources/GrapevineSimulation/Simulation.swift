package import GrapevineCore

/// A deterministic simulator that runs many engines on a virtual clock and network.
///
/// The same seed gives the same run, bit for bit. Nodes are numbered from 0 in the order of
/// ``add(name:generation:configuration:at:)``. Times are simulation time, measured from the start
/// of the run. Each engine sees its own clock, which has an offset and may drift.
///
/// ``conditions`` describes the network and its faults, and may change at any time. When a check
/// fails, the violation is recorded, and the method that advances the clock throws it.
package final class Simulation {
  package let seed: UInt64
  /// The trace that logs each event, or nil if tracing is off.
  package let trace: Trace?
  /// Whether the run fails if a live member is reported as down and no fault explains it.
  ///
  /// ``FalsePositiveCheck`` defines the limits. Runs that exceed them on purpose turn this off.
  package var checksFalsePositives: Bool = false
  /// The nodes that are in the fault-free phase.
  ///
  /// Between these nodes, earlier faults no longer excuse a false positive.
  package var faultFreeNodes: Set<Int> = []
  /// Whether the run fails if a lock has two holders.
  package var checksLocks = true
  /// The fault injection sites to enable in engines that start from now on.
  package var injectedFaultSites: [InjectedFaults.Site] = []
  /// Called with each event that an engine emits.
  package var eventHandler: ((ObservedEvent) -> Void)?
  /// Returns the addresses of a host name as a node sees them; none if the name doesn't resolve.
  package var nameService: ((_ host: String, _ node: Int) -> [Endpoint])?
  /// The maximum number of events logged per node; older events are dropped and counted.
  package var eventLogLimit = 4_096

  /// The indices of the nodes that use each name.
  var nodesByName: [NameKey: [Int]] = [:]
  /// The final metrics of processes that were replaced by a restart.
  var previousMetrics: [GossipMetrics] = []
  /// The injected fault counts of processes that were replaced by a restart.
  var previousInjectedFaults: [InjectedFaults] = []
  package internal(set) var faults = FaultLog()
  var partitionCount = 0
  var linkQueues: [Link: LinkQueue] = [:]
  var scheduledActions: [((Simulation) -> Int?)?] = []
  var ephemeralPortCount: UInt16 = 0
  var addressCount: UInt32 = 0
  let checks = Checks()
  /// Records the ground truth; nil if no check needs it.
  package let recorder: (any Recorder)?
  /// The first violation, which the next step throws.
  package var violation: Violation?
  /// The last two nodes found to differ, which the next convergence test compares first.
  package var divergentPair = (0, 1)
  var nextInspectionTime: UInt64 = 0
  var inspectionCount = 0

  // Every packet accesses the properties below, and the properties of the nodes and the ledger.
  // These properties opt out of runtime exclusivity checks, which would take a third of the run
  // time.

  @exclusivity(unchecked) package internal(set) var nodes: [SimulatedNode] = []
  /// The current network conditions.
  @exclusivity(unchecked) package var conditions: NetworkConditions {
    didSet {
      trace?.logFault(at: now, nil, "everywhere: \(Trace.summary(conditions))")
      updateFaultLog()
    }
  }
  @exclusivity(unchecked) package var regions: Regions?
  /// Counts of the datagrams that the network dropped, duplicated or reordered.
  @exclusivity(unchecked) package var networkCounters = NetworkCounters()
  /// A hash of everything delivered so far.
  @exclusivity(unchecked) package var fingerprint = RunFingerprint()
  /// The number of scheduled events processed so far.
  @exclusivity(unchecked) package var stepCount = 0
  /// The simulation time in nanoseconds since the start of the run.
  @exclusivity(unchecked) package internal(set) var time: UInt64 = 0
  /// The source of randomness for the network and for starting processes.
  @exclusivity(unchecked) var random: Xoshiro256
  @exclusivity(unchecked) var heap = EventHeap()
  @exclusivity(unchecked) var packets = PacketPool()
  @exclusivity(unchecked) var connections = ConnectionTable()
  @exclusivity(unchecked) var partitions: [Partition] = []
  @exclusivity(unchecked) var rules: [Link: LinkRule] = [:]
  /// The node that most recently used each address.
  @exclusivity(unchecked) package internal(set) var nodesByEndpoint: [Endpoint: Int] = [:]
  /// A reusable buffer for the datagram that an engine is sending.
  @exclusivity(unchecked) var datagram: [UInt8] = []

  /// One direction of the link between two nodes.
  struct Link: Hashable {
    let source: Int
    let target: Int
  }

  /// Creates a simulation that runs `checks`, in that order.
  package init(
    seed: UInt64,
    conditions: NetworkConditions,
    checks: [any Check.Type],
    recorder: (any Recorder)? = nil,
    trace: Trace? = nil
  ) {
    self.seed = seed
    self.recorder = recorder
    self.trace = trace
    self.conditions = conditions
    random = Xoshiro256(seed: seed)
    self.checks.setUp(checks, in: self)
  }
}

extension Simulation {
  /// The simulation time, measured from the start of the run.
  package var now: Instant { Instant(nanoseconds: time) }

  /// The indices of all nodes.
  package var nodeIndices: Range<Int> { nodes.indices }

  /// Returns the engine of a node's current or most recent process.
  package func engine(at node: Int) -> Engine { nodes[node].engine }

  /// Calls `body` with a node's engine and local time, without copying the engine.
  package func read<Result>(_ node: Int, _ body: (Engine, Instant) -> Result) -> Result {
    let now = clockReading(of: node)
    return nodes[node].read { body($0, now) }
  }

  /// Returns the hash of the run so far, including the metrics of all past and current processes.
  package func completeFingerprint() -> UInt64 {
    var complete = fingerprint
    for counters in previousMetrics { complete.absorb(counters) }
    for node in nodes.indices { complete.absorb(nodes[node].engine.node.outbox.metrics) }
    return complete.value
  }

  /// Returns the sum of one metric over all past and current processes.
  package func sum(_ count: (GossipMetrics) -> Int) -> Int {
    let previous = previousMetrics.reduce(0) { $0 + count($1) }
    return nodes.indices.reduce(previous) { $0 + count(nodes[$1].engine.node.outbox.metrics) }
  }

  /// Disables fault injection at `site` in all current and future engines.
  package func disableInjectedFault(at site: InjectedFaults.Site) {
    injectedFaultSites.removeAll { $0 == site }
    for node in nodes.indices { nodes[node].engine.injectedFaults.disable(site) }
  }

  /// Returns how often the fault at `site` fired, over all past and current processes.
  package func injectedFaultCount(at site: InjectedFaults.Site) -> Int {
    let previous = previousInjectedFaults.reduce(0) { $0 + $1.count(of: site) }
    return nodes.indices.reduce(previous) { $0 + nodes[$1].engine.injectedFaults.count(of: site) }
  }

  package func state(of node: Int) -> NodeState { nodes[node].state }

  /// Returns whether the node's process was asked to leave.
  package func hasLeft(_ node: Int) -> Bool { nodes[node].hasLeft }

  package func endpoint(of node: Int) -> Endpoint { nodes[node].endpoint }

  package func configuration(of node: Int) -> GossipConfiguration { nodes[node].configuration }

  package func traffic(of node: Int) -> Traffic { nodes[node].traffic }

  /// Resets the peak packet rate of every node.
  package func resetPeaks() {
    for node in nodes.indices {
      nodes[node].packetRate = PacketRate()
      nodes[node].traffic.packetsPerSecondPeak = 0
    }
  }

  /// Returns the current time on the node's local clock.
  package func clockReading(of node: Int) -> Instant { nodes[node].clock.reading(at: time) }

  /// Returns a node's most recent events, oldest first, up to ``eventLogLimit``.
  package func events(of node: Int) -> [ObservedEvent] { Array(nodes[node].events.all) }

  /// Returns how many events were dropped from a node's event log.
  package func missedEventCount(of node: Int) -> Int { nodes[node].missedEventCount }

  /// All members as a node sees them, sorted by name.
  package func members(of node: Int) -> [Member] {
    nodes[node].engine.members(now: clockReading(of: node))
  }

  /// A member as a node sees it.
  package func member(named name: String, at node: Int) -> Member? {
    nodes[node].engine.member(named: name, now: clockReading(of: node))
  }

  /// The nodes whose processes are running and have not left.
  package var liveNodes: [Int] {
    nodes.indices.filter { nodes[$0].state == .running && !nodes[$0].hasLeft }
  }
}
