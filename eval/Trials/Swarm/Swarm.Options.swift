package import GrapevineSimulation
package import GrapevineCore

/// The options of a randomized run: its profile, workload and fault probabilities.
extension Swarm {
  /// The mix of faults in a run.
  package enum Profile: Sendable, Hashable, CaseIterable {
    /// Any mix of faults; false positives that the faults explain are tolerated.
    case usual
    /// Owners compact immediately, while stale packets circulate and restarted nodes begin empty.
    case hectic
    /// One fault at a time on a good network, so that false positives can be checked strictly.
    case calm
  }

  /// The nodes that are healed when the faults end, and so must converge.
  package enum Core: Sendable, Hashable, CaseIterable {
    /// All nodes; dead ones are restarted.
    case everyone
    /// All nodes with a live process; dead ones stay dead.
    case living
    /// A subset of the live nodes; the others are cut off from the core, and some of them crash.
    case part
  }

  /// The parameters of a run, generated from its seed.
  package struct Options: Sendable, Hashable {
    package var profile = Profile.usual
    package var nodeCount = 5
    /// The maximum number of distinct node names, including nodes that join during the run.
    package var nameLimit = 5
    package var configuration = GossipConfiguration()
    package var zones: ZonePlan = ZonePlan()
    package var conditions = NetworkConditions()
    /// The maximum clock drift in either direction, in parts per million.
    package var drift: UInt64 = 0
    /// How long the fault phase lasts.
    package var safetyDuration = Duration.seconds(60)
    /// How long the core nodes may take to converge after the faults, on top of failure detection.
    package var convergenceDuration = Duration.seconds(60)
    package var core = Core.everyone
    /// How many core nodes crash together after convergence.
    package var finalCrashCount = 0
    package var work = Workload()
    /// Whether the run ends with a ``WriteTrial``, on a cluster of its own.
    package var hasWriteTrial: Bool = false
    package var faults = Faults()
    /// The enabled fault injection sites, where engines make unusual but legal choices.
    package var injectedFaultSites: [InjectedFaults.Site] = []

    package init() {}

    /// Whether every second node has a low `remoteStateLimit`, so that it may never store all
    /// state.
    package var limitsRemoteState: Bool {
      configuration.remoteStateLimit < GossipConfiguration().remoteStateLimit
    }
  }

  /// The workload that applications put on the nodes.
  package struct Workload: Sendable, Hashable {
    /// How many different keys each node writes.
    package var keyCount: UInt64 = 12
    /// The maximum number of changes in one update.
    package var batchSize: UInt64 = 4
    /// The probability of an update in each 100 ms step.
    package var writeChance = Ratio.percent(50)
    package var deletion = Ratio.percent(30)
    package var timeToLive = Ratio.percent(12)
    /// The longest time to live.
    package var timeToLiveLimit = Duration.seconds(3)
    package var valueSizeLimit = 120
    package var bigValue = Ratio.percent(5)
    package var bigValueSizeLimit = 8_000
    /// The size in bytes to which every fourth key is padded, or 0 for no padding.
    package var longKeySize = 0
    /// The probability in each 100 ms step that a node waits for replication.
    package var replicationWaitChance = Ratio.never
    /// The number of small updates in each step of a surge, which lasts 5 s of every 20.
    package var surgeSize: Int = 0
  }

  /// The probability of each fault in each 100 ms step.
  package struct Faults: Sendable, Hashable {
    package var crash = Ratio.never
    package var restart = Ratio.never
    package var pause = Ratio.never
    package var resume = Ratio.never
    /// A node with a new name joins.
    package var join = Ratio.never
    package var leave = Ratio.never
    /// A process starts with the name of another live process.
    package var nameConflict = Ratio.never
    package var partition = Ratio.never
    /// The minimum duration of a partition, and the minimum time from a heal to the next partition.
    package var partitionStability = Duration.seconds(1)
    package var oneWay = Ratio.percent(33)
    /// A random set of nodes is cut off one by one, and reconnected in random order.
    package var swizzle = Ratio.never
    /// One direction of a link is cut or degraded, or a node loses all datagrams but keeps its
    /// streams.
    package var link = Ratio.never
    /// A firewall or a proxy interferes with the connections of a node.
    package var middlebox = Ratio.never
    /// The network-wide conditions change.
    package var networkChange = Ratio.never
    /// In the calm profile, a new fault starts if no other is active.
    package var episode = Ratio.never
  }
}

extension Swarm.Options {
  /// The options as name-value pairs in a fixed order.
  ///
  /// Node settings that have their default value are omitted.
  package var lines: [(name: String, value: String)] {
    var lines: [(name: String, value: String)] = []
    Self.list(self, "", &lines)
    return lines
  }

  private static func list(
    _ value: Any,
    _ prefix: String,
    _ lines: inout [(name: String, value: String)]
  ) {
    let defaults = Mirror(reflecting: GossipConfiguration()).children.map { "\($0.value)" }
    let isConfiguration = value is GossipConfiguration
    for (index, child) in Mirror(reflecting: value).children.enumerated() {
      guard let label = child.label else { continue }
      switch child.value {
      case is GossipConfiguration, is NetworkConditions, is Swarm.Workload, is Swarm.Faults:
        list(child.value, "\(label).", &lines)
      default:
        let text = describe(child.value)
        if isConfiguration, defaults[index] == "\(child.value)" { continue }
        lines.append((prefix + label, text))
      }
    }
  }

  private static func describe(_ value: Any) -> String {
    if let sites = value as? [InjectedFaults.Site] {
      return sites.isEmpty ? "none" : sites.map { "\($0)" }.joined(separator: " ")
    }
    let mirror = Mirror(reflecting: value)
    guard mirror.displayStyle == .optional else { return "\(value)" }
    return mirror.children.first.map { "\($0.value)" } ?? "none"
  }
}
