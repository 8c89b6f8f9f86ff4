import GrapevineCore
import GrapevineSimulation

/// A host with one or more members, the first of which DNS lists as a seed.
final class SimulatedHost {
  let nodes: [Int]
  /// When DNS lists the host.
  var listing: Range<Instant>
  private let simulation: Simulation
  private let joinsLocally: Bool
  private var cache: (seeds: [Int], expiresAt: Instant) = ([], .zero)

  init(
    memberCount: Int,
    _ configuration: GossipConfiguration,
    in simulation: Simulation,
    _ random: inout Xoshiro256
  ) {
    self.simulation = simulation
    joinsLocally = random.chance(1, outOf: 3)
    listing = (simulation.now + Duration.milliseconds(random.below(10_000)))..<Instant.never
    nodes = (0..<memberCount).map { _ in
      simulation.add(
        name: "node-\(simulation.nodeIndices.count)",
        generation: 1_000 + simulation.now.nanoseconds / 1_000_000,
        configuration: configuration
      )
    }
    start()
  }

  /// Starts new processes, and keeps the host in DNS for good.
  func restart() {
    for node in nodes {
      simulation.restart(node, generation: 1_000 + simulation.now.nanoseconds / 1_000_000)
    }
    (listing, cache) = (.zero..<Instant.never, ([], .zero))
    start()
  }

  private func start() {
    for node in nodes {
      // On some hosts, the other members have only the first one as their seed.
      let isLocal = joinsLocally && node != nodes[0]
      simulation.start(node, seeds: [isLocal ? "\(simulation.endpoint(of: nodes[0]))" : "seeds"])
    }
  }

  var isRunning: Bool { nodes.contains(where: simulation.isMember) }

  /// Returns the host's cached answer for the seeds' name, which is `listed` if that has expired.
  func lookUp(listed: [Int], cacheTime: Duration) -> [Endpoint] {
    if simulation.now >= cache.expiresAt { cache = (listed, simulation.now + cacheTime) }
    return cache.seeds.map(simulation.endpoint(of:))
  }
}
