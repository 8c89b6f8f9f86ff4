package import GrapevineSimulation
import GrapevineCore

/// A seeded simulation of steady writes, which checks their cost and their delay.
package struct WriteTrial {
  private enum CostCheck: Guarantee {
    static var name: String { "cost" }
    static var guarantee: String {
      "changes share packets, reach each member about twice, and load no member far above the rest"
    }
  }

  private enum DelayCheck: Guarantee {
    static var name: String { "staleness" }
    static var guarantee: String {
      "a write arrives within a few hops, and a thin link delays no member on another link"
    }
  }

  private enum OverloadCheck: Guarantee {
    static var name: String { "overload" }
    static var guarantee: String {
      "an overloaded link carries mostly updates, no member is declared down, and all catch up"
    }
  }

  private let seed: UInt64
  package private(set) var load: WriteLoad = WriteLoad()

  package init(seed: UInt64) {
    self.seed = seed
    var random = Xoshiro256(seed: seed ^ 0x5772_6974_6573)
    load.size = 3 + random.index(random.chance(1, outOf: 4) ? 30 : 8)
    let latency = Duration.microseconds(random.logUniform(in: 200...20_000))
    load.conditions.latency = .uniform(latency * 3 / 4...latency)
    guard random.chance(1, outOf: 2) else {
      load.writerCount = 1 + random.index(load.size)
      load.valueSize = Int(random.logUniform(in: 4...(random.chance(1, outOf: 4) ? 16_000 : 200)))
      load.rate = 1 + Int(random.logUniform(in: 50...1_000)) / (load.writerCount ?? 1)
      load.rate = min(load.rate, 1 + 300_000 / (load.writerCount ?? 1) / load.valueSize)
      load.keyCount = 1 + random.index(20)
      load.isInStep = random.chance(1, outOf: 4)
      return
    }
    // All members together write one and a half to three times what a thin link carries.
    load.size = min(load.size, 12)
    load.bandwidth = 60_000 + random.index(140_000)
    load.conditions.lineQueueLimit = UInt64(4_000 + load.bandwidth * (1 + random.index(6)) / 20)
    load.thinMembers = 0..<(load.size > 5 && random.chance(1, outOf: 3) ? 1 : load.size)
    load.valueSize = 300 + random.index(800)
    load.rate = load.bandwidth * (3 + random.index(4)) / 2 / (load.size - 1) / load.valueSize
    load.keyCount = 4 + random.index(30)
    load.seconds = 12
    guard random.chance(1, outOf: 4) else { return }
    // One or two members write new keys that need under half of a thin link.
    load.writerCount = 1 + random.index(2)
    load.rate =
      load.bandwidth * (6 + random.index(4)) / 20 / (load.writerCount ?? 1) / load.valueSize
    load.keyCount = load.rate * load.seconds
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation.
  package func run() throws(Violation) {
    let report = try load.run(seed: seed)
    func require(_ holds: Bool, _ check: any Guarantee.Type, _ detail: String) throws(Violation) {
      guard !holds else { return }
      let writers = "\(load.writerCount ?? load.size) of \(load.size) members"
      throw Violation(
        check: check.name,
        reason: check.guarantee,
        seed: seed,
        time: .zero + .seconds(load.seconds),
        node: 0,
        detail:
          "\(detail), with \(writers) writing \(load.valueSize) bytes \(load.rate) times a second"
      )
    }
    try require(report.downCount == 0, OverloadCheck.self, "a member was declared down")
    try require(report.settlingTime != nil, OverloadCheck.self, "the nodes never agreed")
    // A change takes up to four hops, and waits for a push and for a collector.
    let delayLimit = 4 * Int(load.conditions.latency.mean * 8 / 7 / 1_000_000 + 1) + 30
    guard !load.thinMembers.isEmpty else {
      let delay = report.staleness.percentile(99)
      try require(delay <= delayLimit, DelayCheck.self, "a write took \(delay) ms")
      // A section adds about 25 bytes to its entry.
      let bytes = (load.writerCount ?? load.size) * load.rate * (load.valueSize + 30)
      let isCheap = report.packets <= 300 + bytes / 250 && report.bytes <= 40_000 + bytes * 3
      let cost = "\(report.packets) packets and \(report.bytes) bytes a second"
      try require(isCheap, CostCheck.self, "each node sent \(cost)")
      let isFair = report.busiestNodeBytes <= 200_000 + 4 * report.bytes
      return try require(isFair, CostCheck.self, "a node sent \(report.busiestNodeBytes) bytes")
    }
    guard load.writtenBytes > load.bandwidth else {
      let time = report.settlingTime ?? .zero
      return try require(time <= .seconds(5), OverloadCheck.self, "the nodes agreed after \(time)")
    }
    let share = 100 * report.thinUpdateBytes / load.bandwidth
    // A few keys can be fresh although the link has room to spare.
    let isFresh = report.thinStaleness.percentile(50) <= 500
    try require(
      share >= 40 || isFresh,
      OverloadCheck.self,
      "updates filled \(share) % of a thin link"
    )
    let delay = report.staleness.percentile(90)
    try require(delay <= delayLimit, DelayCheck.self, "a write took \(delay) ms beside a thin link")
  }
}
