import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport

/// Two clusters without labels, whose nodes take their addresses from one small pool.
final class Neighborhood {
  enum Seeds {
    /// A name that lists all members, behind a cache.
    case name(cacheTime: Duration)
    /// The addresses of the first members, which only their successors get.
    case fixed(count: Int)
  }

  let simulation: Simulation
  private var random: Xoshiro256
  private var seeds: [Seeds] = []
  private var members: [[Int]] = [[], []]
  private var fixed: [[Endpoint]] = [[], []]
  private var caches: [(endpoints: [Endpoint], expiresAt: Instant)] = [([], .zero), ([], .zero)]
  private var clusters: [Int: Int] = [:]

  init(seed: UInt64) {
    random = Xoshiro256(seed: seed)
    var conditions = NetworkConditions()
    if random.chance(1, outOf: 3) { conditions.loss = Ratio(1, outOf: 20) }
    let trace = Environment.isVerbose ? Trace { print($0) } : nil
    simulation = Simulation(seed: seed, conditions: conditions, checking: .limits, trace: trace)
    simulation.checksFalsePositives = false
    for _ in 0..<2 {
      let name = Seeds.name(cacheTime: .seconds([0, 5, 30][random.index(3)]))
      seeds.append(random.chance(2, outOf: 3) ? name : .fixed(count: 1 + random.index(3)))
    }
  }

  /// Replaces members and cuts the clusters, and returns what went wrong.
  func run() throws(Violation) -> String? {
    simulation.nameService = { [unowned self] name, _ in lookUp(Int(name.suffix(1)) ?? 0) }
    defer { simulation.releaseScheduledActions() }
    for cluster in 0..<2 {
      let endpoints = (0..<4 + random.index(3)).map { _ in simulation.freshEndpoint() }
      if case .fixed(let count) = seeds[cluster] { fixed[cluster] = Array(endpoints[..<count]) }
      for endpoint in endpoints { start(in: cluster, at: endpoint) }
    }
    for _ in 0..<3 {
      if let fault = try settle() { return fault }
      let cluster = random.index(2)
      guard random.chance(1, outOf: 3) else {
        for _ in 0...random.index(2) { try trade() }
        continue
      }
      simulation.isolate(Array(members[cluster].prefix(1 + random.index(3))))
      try simulation.run(for: .seconds([5, 20, 90][random.index(3)]))
      simulation.healAll()
    }
    return try settle()
  }

  /// Replaces a member of each cluster, and gives each newcomer an address of the other cluster.
  private func trade() throws(Violation) {
    let old = (0..<2).map { members[$0].remove(at: random.index(members[$0].count)) }
    for node in old where random.chance(1, outOf: 2) { simulation.leave(node) }
    try simulation.run(for: .milliseconds(200))
    for node in old { simulation.crash(node, random.chance(1, outOf: 2) ? .process : .host) }
    let endpoints = old.map(simulation.endpoint(of:))
    let isSeed = (0..<2).map { fixed[$0].contains(endpoints[$0]) }
    for cluster in random.chance(1, outOf: 2) ? [0, 1] : [1, 0] {
      try simulation.run(for: .milliseconds(random.index([100, 3_000, 20_000][random.index(3)])))
      let other = isSeed[1 - cluster] ? simulation.freshEndpoint() : endpoints[1 - cluster]
      start(in: cluster, at: isSeed[cluster] ? endpoints[cluster] : other)
    }
    try simulation.run(for: .seconds(1 + random.index(10)))
  }

  private func start(in cluster: Int, at endpoint: Endpoint) {
    let generation = 1 + simulation.now.nanoseconds / 1_000_000
    let node = simulation.add(
      name: "\(cluster)-\(clusters.count)",
      generation: generation,
      at: endpoint
    )
    members[cluster].append(node)
    clusters[node] = cluster
    let addresses = fixed[cluster].map(\.description)
    simulation.start(node, seeds: addresses.isEmpty ? ["cluster\(cluster)"] : addresses)
  }

  private func lookUp(_ cluster: Int) -> [Endpoint] {
    if case .name(let time) = seeds[cluster], simulation.now >= caches[cluster].expiresAt {
      caches[cluster] = (members[cluster].map(simulation.endpoint(of:)), simulation.now + time)
    }
    return caches[cluster].endpoints
  }

  private func settle() throws(Violation) -> String? {
    for second in 0..<150 {
      try simulation.run(for: .seconds(1))
      var isWhole = true
      for (cluster, nodes) in members.enumerated() {
        for node in nodes {
          let list = simulation.read(node) { $0.memberSummaries(now: $1) }
          if let stranger = list.first(where: { !$0.name.hasPrefix("\(cluster)") }) {
            return "node \(node) lists \(stranger.name) at \(simulation.now)"
          }
          isWhole = isWhole && list.count(where: \.isLive) == nodes.count
        }
      }
      if isWhole, second >= 35 { return nil }
    }
    return "a cluster stays split"
  }
}
