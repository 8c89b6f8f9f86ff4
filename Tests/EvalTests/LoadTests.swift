import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of `load`, and of the background writes of other scenarios, in simulated clusters.
@Suite(.computing, .timeLimit(.minutes(15))) struct LoadTests {
  private func words(_ command: String) -> [String] {
    command.split(separator: " ").map(String.init)
  }

  /// Runs a command, and returns its outcome and its last cluster.
  private func run(_ command: String, prepare: @escaping (SimulatedCluster) -> Void = { _ in })
    throws -> (outcome: Outcome, cluster: SimulatedCluster)
  {
    guard case .run(let options) = try Command(arguments: words(command)) else {
      throw UsageError("help was read instead of a run")
    }
    var last: SimulatedCluster?
    let progress = Progress(isTerminal: false, write: { _ in })
    let measurement = Measurement(options: options, progress: progress) { options, seed in
      let cluster = SimulatedCluster(options, seed: seed)
      prepare(cluster)
      last = cluster
      return cluster
    }
    let outcome = try Evaluation.measure(measurement)
    return (outcome, try #require(last))
  }

  /// Returns the sizes of the values of `key` on the nodes that have set it.
  private func valueSizes(_ key: String, in cluster: SimulatedCluster) -> [Int] {
    cluster.simulation.nodeIndices.compactMap { node in
      cluster.read(node) { engine, _ in engine.entry(key, of: engine.localID.name)?.value.count }
    }
  }

  @Test func `by default all nodes write in load, and none in the other scenarios`() throws {
    let load = try options("load", "--nodes=9")
    #expect([load.writerCount, load.rate, load.keyCount, load.valueSize] == [9, 10, 1, 8])
    #expect(try options("propagate").writerCount == 0)
    #expect(try options("detect").writerCount == 0)
    #expect(try options("detect", "--writers=all", "--nodes=5").writerCount == 5)
  }

  @Test(arguments: [("1Mbit", 125_000.0), ("1.5Mbit/s", 187_500), ("8kbit", 1_000)])
  func `a link speed is given in bits per second`(text: String, bytes: Double) throws {
    #expect(try options("load", "--link-speed", text).linkSpeed?.bytesPerSecond == bytes)
  }

  @Test(arguments: [
    ("load --writers=0", "for load at least 1"),
    ("load --writers=65", "--writers is 65: it must be at most the 64 nodes"),
    ("load --value-size=0", "for load it must be at least 1"),
    ("load --rate=20000", "--writers × --rate is 1280000"),
    ("load --keys=9 --value-size=1MiB", "--writers × --keys × --value-size is 603979776 bytes"),
    ("load --link-speed=1000", "such as 500kbit or 1Mbit"),
    ("load --link-speed=0Mbit", "a speed from 8kbit to 100Gbit"),
    ("load --link-speed=1Mbit --network=loopback", "only to --network simulated"),
    ("propagate --rate=5", "--rate describes the background writes: add --writers"),
    ("detect --value-size=5", "--value-size describes the background writes"),
  ])
  func `an invalid workload is rejected with the reason`(command: String, answer: String) {
    let text = failure(words(command))
    #expect(text?.contains(answer) == true, "\(text ?? "taken")")
  }

  @Test func `writers take turns at even intervals, and overwrite their keys round robin`() throws {
    let options = try options("load", "--rate=2", "--keys=2", "--value-size=1")
    let cluster = SimulatedCluster(options, seed: 1)
    let nodes = ["a", "b"].map(cluster.start)
    var writes: [Workload.Write] = []
    cluster.workload = Workload(writers: nodes, options, from: cluster.now) { writes.append($0) }
    try cluster.sleep(.milliseconds(1_500)) {}
    #expect(writes.map { $0.time.nanoseconds / 1_000_000 } == [0, 250, 500, 750, 1_000, 1_250])
    #expect(writes.map(\.node) == [0, 1, 0, 1, 0, 1])
    #expect(writes.map(\.key) == ["key0", "key0", "key1", "key1", "key0", "key0"])
    cluster.workload?.remove(0)
    try cluster.sleep(.seconds(1)) {}
    #expect(writes.dropFirst(6).map(\.node) == [1, 1])
  }

  @Test func `load reports its writes, their bytes and their staleness, the same for a seed`()
    throws
  {
    let command = "load --nodes=4 --writers=2 --duration=2s --latency=20ms"
    let outcome = try run(command).outcome
    let figures = outcome.json
    #expect(outcome.failures.isEmpty)
    #expect(figures["writes_per_s"] == 20)
    #expect(figures["entry_bytes_per_node_per_s"] == 180)
    #expect(try #require(figures["staleness_ms.p50"]) >= 20)
    #expect(figures["writes_missing"] == 0)
    #expect(try #require(figures["agreement_ms"]) >= 20)
    let mean = try #require(figures["bytes_per_node_per_s"])
    #expect(try mean > 0 && mean <= #require(figures["busiest_node_bytes_per_s"]))
    #expect(figures["link_update_share"] == nil && figures["cpu_s_per_node_per_s"] == nil)
    #expect(outcome.lines.allSatisfy { $0.count <= 80 }, "\(outcome.lines)")
    #expect(try run(command).outcome.json == figures)
  }

  @Test func `an overloaded link carries no more updates than its speed allows`() throws {
    let (outcome, cluster) = try run(
      "load --nodes=3 --duration=2s --rate=20 --value-size=500 --link-speed=80kbit"
    )
    #expect(cluster.simulation.conditions.lineQueueLimit == 6_000)
    #expect(try #require(outcome.json["entry_bytes_per_node_per_s"]) > 20_000)
    let share = try #require(outcome.json["link_update_share"])
    #expect(share > 0 && share <= 1)
  }

  @Test func `a node that is cut off makes load fail, and its missing writes count as stale`()
    throws
  {
    let (outcome, _) = try run("load --nodes=3 --duration=10s --rate=1") { cluster in
      cluster.simulation.schedule(at: .zero + .seconds(12)) { $0.isolate([2]) }
    }
    #expect(outcome.failures.contains("the nodes did not agree within 40s after the last write"))
    #expect(outcome.json["agreement_ms"] == nil)
    #expect(try #require(outcome.json["writes_missing"]) > 0)
    #expect(try #require(outcome.json["false_down_members"]) > 0)
    #expect(try #require(outcome.json["staleness_ms.max"]) >= 40_000)
  }

  @Test func `propagate times a value of the given size among small background writes`() throws {
    let (outcome, cluster) = try run("propagate --nodes=4 --runs=1 --writers=3 --value-size=2KiB")
    #expect(outcome.failures.isEmpty)
    #expect(valueSizes("key", in: cluster) == [2_048])
    #expect(valueSizes("key0", in: cluster) == [8, 8, 8])
    #expect(outcome.json["propagation_ms.p50"] != nil && outcome.json["bytes_per_update"] == nil)
  }

  @Test func `detect kills background writers, and their replacements write too`() throws {
    let (outcome, cluster) = try run("detect --nodes=4 --runs=2 --writers=all --value-size=50")
    #expect(outcome.failures.isEmpty)
    #expect(valueSizes("key0", in: cluster) == [50, 50, 50, 50, 50])
  }
}
