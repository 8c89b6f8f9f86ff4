internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Benchmarks of the member table.
extension Benchmark {
  static let tableBenchmarks = [
    // Advances a member's version, which also updates the fingerprint.
    Benchmark("table.update-10000", times: 10_000, each: (1, "updates")) {
      var table = Sample.table(memberCount: 10_000)
      var version: Version = 0
      return { count in
        for index in 0..<count {
          version += 1
          // Avoid sequential access, with a stride that is coprime to the number of members.
          let slot = index % 10_000 * 7_919 % 10_000
          table.update(slot) { $0.state.advance(to: version) }
        }
        blackHole(table.fingerprint)
      }
    },
    // Builds the first digest of an exchange, which has sums over 16 ranges.
    Benchmark("table.digest-100000", times: 16, each: (1, "digests")) {
      let table = Sample.table(memberCount: 100_000)
      var bytes: [UInt8] = []
      return { count in
        for _ in 0..<count {
          bytes.removeAll(keepingCapacity: true)
          _ = table.appendDigest(from: .lowest, through: .highest, to: &bytes, limit: 1_400)
        }
        blackHole(bytes.count)
      }
    },
    observerRings("live") { _ in false },
    observerRings("accused") { $0 % 100 > 0 },
  ]

  /// Computes the observers and the observed members of one node among 10,000.
  private static func observerRings(
    _ name: String,
    isSuspected: @escaping @Sendable (Int) -> Bool
  ) -> Benchmark {
    Benchmark("table.rings.\(name)-10000", times: 4, each: (1, "looks")) {
      var table = Sample.table(memberCount: 10_000)
      for index in 1..<10_000 where isSuspected(index) {
        guard let slot = table.slot(of: Sample.key(index)) else { continue }
        table.update(slot) { $0.status.suspect(by: Sample.key(0)) }
      }
      guard let own = table.slot(of: Sample.key(0)) else { throw CommandError("no member 0") }
      let ringCount = GossipConfiguration().observerCount
      return { [table] count in
        for _ in 0..<count {
          let rings = ObserverRings(table: table, ringCount: ringCount, ownSlot: own)
          blackHole(rings.neighborhood().observed.count)
        }
      }
    }
  }
}
