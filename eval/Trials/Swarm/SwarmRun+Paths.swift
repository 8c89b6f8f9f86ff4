import GrapevineCore
import GrapevineSimulation

extension SwarmRun {
  /// In one run of four, requires that large changes arrive while one member's path is blocked.
  ///
  /// Deletions follow the large value, so that a replica that waits for it may need a snapshot.
  mutating func runBlockedPath() throws(Swarm.Failure) {
    var group = members
    guard group.count > 1, random.chance(1, outOf: 4) else { return }
    random.shuffle(&group)
    simulation.faultFreeNodes = []
    BlockedPath.allCases[random.index(BlockedPath.allCases.count)]
      .apply(to: group[0], in: simulation)
    let size = min(options.configuration.valueSizeLimit, 60_000 + random.index(40_000))
    let keys = (0..<20).map { "brief-\($0)" }
    for node in group.prefix(2) {
      write([.set(key: "large", value: Array(repeating: 1, count: size))], node)
      write(keys.map { .set($0, to: "") }, node)
      write(keys.map { .delete(key: $0) }, node)
    }
    _ = try converge(within: options.convergenceDuration)
  }
}
