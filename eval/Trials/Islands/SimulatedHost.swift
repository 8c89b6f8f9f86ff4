import GrapevineCore
import GrapevineSimulation

/// A host with one or more members, the first of which DNS lists as a seed.
final class SimulatedHost {
  let nodes: [Int]
  /// When DNS lists the host.
  var listing: Range<Instant>
  private let simulation: Simulation
  /// Whether the other members have only the first one as their seed.
  private let joinsLocally: Bool
  private var cache: (seeds: [Int], expiresAt: Instant) = ([], .zero)
  private var nextLookUpAt: Instant = .zero
  private var openJoins: [(node: Int, seed: Int, ticket: JoinTicket)] = []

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
    for node in nodes { simulation.mutate(node) { $0.beginSearch(now: $1) } }
  }

  var isRunning: Bool { nodes.contains(where: simulation.isMember) }

  /// Does the job of the library's thread for seeds; `listed` is empty if the name doesn't resolve.
  func refreshSeeds(listed: [Int], cacheTime: Duration) {
    guard simulation.now >= nextLookUpAt else { return }
    nextLookUpAt = simulation.now + Duration.seconds(2)
    if simulation.now >= cache.expiresAt { cache = (listed, simulation.now + cacheTime) }
    for node in nodes where simulation.isMember(node) {
      let seeds = joinsLocally && node != nodes[0] ? [nodes[0]] : cache.seeds
      let endpoints = seeds.map(simulation.endpoint(of:))
      simulation.mutate(node) { $0.setSeeds(endpoints, isComplete: !seeds.isEmpty, now: $1) }
      let live = simulation.read(node) { $0.memberSummaries(now: $1) }.filter(\.isLive).map(
        \.address
      )
      for seed in seeds where !live.contains(simulation.endpoint(of: seed)) {
        guard !openJoins.contains(where: { ($0.node, $0.seed) == (node, seed) }) else { continue }
        openJoins.append((node, seed, simulation.join(node, to: seed)))
      }
    }
  }

  func handle(_ event: EngineEvent, at node: Int) {
    guard case .joinFinished(let ticket, _) = event else { return }
    openJoins.removeAll { $0.node == node && $0.ticket == ticket }
  }
}
