import Glibc
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials

/// Scenario sizes: small by default, and as in the specification with `FULL=1`.
///
/// Debug builds are slow, so they shorten the long scenarios; `.ci/run engine` does not.
enum Scale {
  static let isFull = getenv("FULL") != nil

  /// The number of nodes in a large cluster.
  static let nodeCount = isFull ? 64 : 16

  /// The maximum number of packets that a node may send in any second, under any fault.
  static let packetLimit = 130

  static func pick<Value>(_ brief: Value, usual: Value, full: Value) -> Value {
    #if DEBUG
      isFull ? full : brief
    #else
      isFull ? full : usual
    #endif
  }

  static func pick<Value>(_ small: Value, full: Value) -> Value { isFull ? full : small }
}

/// Records the member events of all nodes, except key changes.
final class Watch {
  struct Record {
    let time: Instant
    let node: Int
    let event: Event
  }

  private(set) var all: [Record] = []
  /// The reports that a member answers only over TCP, each with the reporting node.
  private(set) var streamOnly: [(node: Int, member: MemberID)] = []

  init(_ simulation: Simulation) {
    simulation.eventHandler = { self.record($0) }
  }

  func reset() {
    all = []
    streamOnly = []
  }

  private func record(_ observed: ObservedEvent) {
    switch observed.event {
    case .member(.keySet), .member(.keyDeleted): break
    case .member(let event):
      all.append(Record(time: observed.time, node: observed.node, event: event))
    case .answersByStreamOnly(let id): streamOnly.append((observed.node, id))
    default: break
    }
  }

  func count(_ event: Event, at node: Int) -> Int {
    all.count { $0.node == node && $0.event == event }
  }

  var downs: [Record] {
    all.filter { told in
      if case .down = told.event { true } else { false }
    }
  }
}

extension Simulation {
  /// Creates a cluster that has converged and then run undisturbed for 15 seconds.
  static func settled(
    _ count: Int,
    seed: UInt64,
    loss: Ratio = .never,
    configuration: GossipConfiguration = GossipConfiguration()
  ) throws -> (Simulation, Watch) {
    var conditions = NetworkConditions()
    conditions.loss = loss
    let simulation = cluster(
      count,
      seed: seed,
      conditions: conditions,
      configuration: configuration
    )
    try simulation.requireConvergence(within: .seconds(60))
    try simulation.run(for: .seconds(15))
    let watch = Watch(simulation)
    simulation.resetPeaks()
    return (simulation, watch)
  }

  /// The highest number of packets that a live node sent in one second since `resetPeaks()`.
  var packetPeak: Int {
    liveNodes.map { traffic(of: $0).packetsPerSecondPeak }.max() ?? 0
  }

  /// Whether the nodes have converged and list exactly each other as live.
  func agree(_ nodes: [Int]) -> Bool {
    let live = Set(nodes.map { engine(at: $0).localID })
    return nodes.allSatisfy { node in
      Set(members(of: node).filter(\.isLive).map(\.id)) == live
    } && isConverged(among: nodes)
  }

  /// Runs in steps of 100 ms until `condition` holds.
  ///
  /// - Returns: the elapsed time, or nil if the condition still doesn't hold after `limit`.
  func time(
    within limit: Duration,
    until condition: (Simulation) -> Bool
  ) throws -> Duration? {
    let begin = now
    while !condition(self) {
      guard now < begin + limit else { return nil }
      try run(for: .milliseconds(100))
    }
    return Duration(now.since(begin))
  }
}
