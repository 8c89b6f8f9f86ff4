import GrapevineCore
import GrapevineSimulation
import GrapevineTrials

/// A cluster of long-lived nodes whose seed has left, and which short-lived workers join.
final class ChurnCluster {
  enum Ending: CaseIterable {
    case leave, crash, hostCrash
  }

  let simulation: Simulation
  let nodes: Range<Int>
  private var sides: [Range<Int>] = []

  init(_ count: Int, seed: UInt64 = 1, configuration: GossipConfiguration = GossipConfiguration())
    throws
  {
    simulation = Simulation(seed: seed, checking: .limits)
    simulation.eventLogLimit = 8
    nodes = 0..<count
    for node in nodes { simulation.add(name: "node-\(node)", configuration: configuration) }
    let first = simulation.add(name: "seed", configuration: configuration)
    for node in nodes { simulation.join(node, to: first) }
    try simulation.run(for: .seconds(10))
    simulation.leave(first)
    try simulation.run(for: .seconds(2))
    simulation.crash(first, .process)
  }

  /// Runs `count` workers, `batch` at a time, which join through the nodes in `hosts` in turn.
  func churn(
    _ count: Int,
    batch: Int = 1,
    through hosts: [Int],
    ending: (Int) -> Ending,
    name: (Int) -> String = { "worker-\($0)" },
    work: (inout Engine, Instant) -> Void = { _, _ in }
  ) throws {
    for _ in 0..<count / batch {
      let workers = (0..<batch).map { _ in
        let index = simulation.nodeIndices.count
        let worker = simulation.add(name: name(index), generation: UInt64(index))
        let host = hosts[index % hosts.count]
        if let side = sides.first(where: { $0.contains(host) }) {
          simulation.partition([worker], from: nodes.filter { !side.contains($0) })
        }
        simulation.join(worker, to: host)
        return worker
      }
      try simulation.run(for: .milliseconds(400))
      for worker in workers { simulation.mutate(worker, work) }
      try simulation.run(for: .milliseconds(300))
      for worker in workers where ending(worker) == .leave { simulation.leave(worker) }
      try simulation.run(for: .milliseconds(300))
      for worker in workers {
        simulation.crash(worker, ending(worker) == .hostCrash ? .host : .process)
      }
    }
  }

  /// Cuts the first `count` nodes off from the others.
  func split(after count: Int) {
    sides = [nodes.prefix(count), nodes.dropFirst(count)]
    simulation.partition(Array(sides[0]), from: Array(sides[1]))
  }

  /// Ends the split, and returns the seconds until the nodes list each other as live.
  func secondsToMerge(limit: Int = 600) throws -> Int {
    simulation.healAll()
    sides = []
    for second in 0..<limit {
      let isMerged = nodes.allSatisfy { node in
        nodes.allSatisfy { simulation.member(named: "node-\($0)", at: node)?.isLive == true }
      }
      if isMerged { return second }
      try simulation.run(for: .seconds(1))
    }
    return limit
  }

  /// Returns the packets that the nodes send in the next `seconds`.
  func packetCount(in seconds: Int) throws -> Int {
    func total() -> Int { nodes.reduce(0) { $0 + simulation.traffic(of: $1).packetsOut } }
    let before = total()
    try simulation.run(for: .seconds(seconds))
    return total() - before
  }
}
