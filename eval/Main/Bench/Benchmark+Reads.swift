internal import EvalScenarios
internal import GrapevineCore

// Benchmarks of the reads of a node with 1,000 members, and of the slices that those wait for.
extension Benchmark {
  static let readBenchmarks: [Benchmark] = Read.allCases.map { read in
    Benchmark("read.\(read.rawValue)", times: read == .view ? 256 : 65_536) {
      let operation = try read.prepare(memberCount: 1_000)
      try loop(1, operation)
      return { try loop($0, operation) }
    }
  }

  static let sliceBenchmarks: [Benchmark] = [
    // The first writes after half of the log has become vacant.
    Benchmark("slice.repack-100000", times: 8_192) {
      var state = Sample.record(0).state
      var step: Int = 0
      func write() -> Int {
        // Every 16th key is never overwritten, so that no page becomes free by itself.
        step += step >= 100_000 && step % 16 == 15 ? 2 : 1
        return state.set(key: "\(100_000 + step % 100_000)", value: [UInt8(step / 100_000 % 256)])
          ? 1 : 0
      }
      loop(197_000) { _ in write() }
      return { loop($0) { _ in write() } }
    },
    Benchmark("slice.expire-100000", times: 64, each: (1, "steps")) {
      var engine = try Sample.engine(0, of: 1)
      let changes: [Change] = (0..<100_000).map {
        .set(key: "\($0)", value: [], timeToLive: .nanoseconds(1))
      }
      _ = try engine.update(changes, now: Sample.startTime)
      return { count in
        var copy = engine
        for step in 0..<count {
          if step % 64 == 63 { copy = engine }
          copy.advance(to: copy.nextDeadline)
        }
      }
    },
  ]
}
