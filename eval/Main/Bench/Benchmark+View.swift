internal import Grapevine
internal import GrapevineCore

// Benchmarks of the index behind a live view, at two sizes. Only their time is measured: each
// process seeds its dictionaries randomly, so instruction and allocation counts vary.
extension Benchmark {
  static let viewBenchmarks =
    view("small", memberCount: 64, keyCount: 1_000)
    + view("large", memberCount: 640, keyCount: 100_000)

  private static func view(_ size: String, memberCount: Int, keyCount: Int) -> [Benchmark] {
    let members = (0..<memberCount).map { MemberID(name: "node-\($0)", generation: 1) }
    // The stride is prime, so the operations visit all keys in scattered order.
    @Sendable func number(_ step: Int) -> Int { step &* 7_919 % keyCount }
    @Sendable func set(_ step: Int, in index: inout ViewIndex<Int>) {
      let entry = Entry(key: "user/\(number(step))", value: [], version: Version(step))
      index.apply([entry], of: members[number(step) % memberCount]) { _, _ in step }
    }
    @Sendable func makeIndex() -> ViewIndex<Int> {
      var index = ViewIndex<Int>(prefixSize: 5)
      for step in 0..<keyCount { set(step, in: &index) }
      return index
    }
    return [
      Benchmark("view.look-up.\(size)", times: 4_096) {
        let snapshot = makeIndex().snapshot
        return { count in loop(count) { snapshot["\(number($0))"].count } }
      },
      Benchmark("view.update.\(size)", times: 4_096) {
        var index = makeIndex()
        return { count in
          loop(count) { step in
            // Simulate a reader that holds on to the snapshot from before the change.
            let earlier = index.snapshot
            set(step, in: &index)
            return earlier.count
          }
        }
      },
    ].map(\.timedOnly)
  }
}
