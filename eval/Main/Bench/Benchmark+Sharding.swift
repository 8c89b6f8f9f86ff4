internal import EvalScenarios
internal import GrapevineCore
internal import GrapevineSharding

// Benchmarks of key placement across 1,000 nodes.
extension Benchmark {
  static let shardingBenchmarks =
    [shardKey]
    + sharderBenchmarks("ring-256", keyCount: 65_536, replacements: 1) {
      try HashRing<Shard.Peer>(tokensPerNode: 256)
    }
    + sharderBenchmarks("ring-512", keyCount: 65_536, replacements: 1) {
      try HashRing<Shard.Peer>(tokensPerNode: 512)
    }
    + sharderBenchmarks("rendezvous", keyCount: 1_024, replacements: 32) {
      Rendezvous<Shard.Peer>()
    }
    + sharderBenchmarks("multiprobe", keyCount: 8_192, replacements: 32) {
      Multiprobe<Shard.Peer>()
    }

  private static let nodeCount = 1_000

  private static let shardKey = Benchmark("shard.key", times: 16_384) {
    let names = (0..<16_384).map { "tenant-\(100_000_000 + $0)" }
    return { count in loop(count) { ShardKey(names[$0 % names.count]).rawValue } }
  }

  /// Returns the benchmarks for one algorithm.
  ///
  /// `keyCount` should be as large as the running time allows. With only a few keys, caches and
  /// branch prediction would make lookups unrealistically fast.
  private static func sharderBenchmarks<Placed: Sharder<Shard.Peer>>(
    _ name: String,
    keyCount: Int,
    replacements: Int,
    make: @escaping @Sendable () throws -> Placed
  ) -> [Benchmark] {
    @Sendable func place() throws -> Placed {
      var placed = try make()
      placed.replacePeers(with: peers())
      return placed
    }
    return [
      Benchmark("shard.owner.\(name)", times: keyCount) {
        let (placed, keys) = (try place(), keys(keyCount))
        return { count in
          // Don't use `loop`: a lookup is so short that the helper's overhead would show in the
          // instruction count.
          var sum = 0
          for index in 0..<count {
            sum &+= try placed.owner(of: keys[index % keys.count], for: .readWrite).weight
          }
          blackHole(sum)
        }
      },
      Benchmark("shard.three-owners.\(name)", times: min(keyCount, 8_192)) {
        let (placed, keys) = (try place(), keys(keyCount))
        return { count in
          try loop(count) {
            try placed.owners(of: keys[$0 % keys.count], count: 3, for: .readWrite).count
          }
        }
      },
      Benchmark("shard.replace.\(name)", times: replacements) {
        let (empty, peers) = (try make(), peers())
        return { count in
          loop(count) { _ in
            var placed = empty
            placed.replacePeers(with: peers)
            return placed.eligibleCount(for: .read)
          }
        }
      },
    ]
  }

  private static func peers() -> [Shard.Peer] {
    (0..<nodeCount).map { Shard.Peer(name: Measurement.nodeName($0, of: nodeCount), weight: 100) }
  }

  private static func keys(_ count: Int) -> [ShardKey] {
    var random = Xoshiro256(seed: 1)
    return (0..<count).map { _ in ShardKey(rawValue: random.next()) }
  }
}
