import TestSupport
import GrapevineTrials
import Glibc
import GrapevineCore
import GrapevineSimulation
import Synchronization
import Testing

/// The seeds to run: 50 to 55 (only 50 in a debug build), or `CASES` seeds starting at `SEED`.
///
/// `eval simulate` runs many more, including these.
private let seeds: Range<UInt64> = {
  func number(_ name: String) -> UInt64? {
    getenv(name).flatMap { UInt64(String(cString: $0)) }
  }
  let first = number("SEED") ?? 50
  return first..<(first + (number("CASES") ?? Scale.pick(1, usual: 6, full: 6)))
}()

/// Fully randomized simulations, with one test case per seed so that a failure names its seed.
@Suite(.computing) struct SwarmTests {
  @Test(.slow, arguments: seeds)
  func `a cluster with random settings and faults converges once the faults stop`(seed: UInt64)
    throws
  {
    let swarm = Swarm(seed: seed)
    let report = try swarm.run()
    #expect(report.processCount >= swarm.options.nodeCount)
    #expect(report.duration > swarm.options.safetyDuration)
  }

  /// In this run, nodes detach themselves on a route that has become longer and loses packets.
  @Test(.slow, arguments: [false, true])
  func `random loss doesn't keep a detached node slow`(sendsOverConnections: Bool) {
    var options = Swarm(seed: 0x1e974c).options
    options.configuration.sendsOverConnections = sendsOverConnections
    #expect(throws: Never.self) { try Swarm(seed: 0x1e974c, options: options).run() }
  }

  @Test(.slow) func `the same seed gives the same run, with or without tracing`() throws {
    let lines = LineCount()
    for seed in Scale.pick(100..<101, usual: 100..<104, full: 100..<104) as Range<UInt64> {
      var swarm = brief(seed)
      let plain = try swarm.run()
      swarm.trace = Trace { _ in lines.add() }
      #expect(try swarm.run() == plain)
    }
    #expect(lines.count > 1_000)
  }

  @Test func `every coverage counter has a unique name`() {
    #expect(Set(CoverageCounter.all.map(\.name)).count == CoverageCounter.all.count)
    #expect(CoverageCounter.all.count > 40)
  }

  /// The swarm doesn't exercise locks or messages, which have their own trials.
  @Test func `every setting except those of locks and messages is randomized by some seed`() {
    func values(_ configuration: GossipConfiguration) -> [(name: String, text: String)] {
      Mirror(reflecting: configuration).children.map { ($0.label ?? "", "\($0.value)") }
    }
    let usual = values(GossipConfiguration())
    var undrawn = Set(usual.map(\.name))
    for seed in 0..<400 as Range<UInt64> {
      var options = Swarm.randomOptions(seed)
      options.configuration.zone = options.zones[0]
      let drawn = values(options.configuration)
      for (value, other) in zip(drawn, usual) where value.text != other.text {
        undrawn.remove(value.name)
      }
    }
    #expect(
      undrawn == ["lockGrace", "minorityWait", "stopsInMinority", "lockMemoryLimit", "messages"]
    )
  }

  /// Creates a run with a short fault phase.
  private func brief(_ seed: UInt64) -> Swarm {
    var options = Swarm(seed: seed).options
    options.safetyDuration = .seconds(8)
    return Swarm(seed: seed, options: options)
  }
}

/// A thread-safe count of trace lines.
private final class LineCount: Sendable {
  private let lines = Atomic<Int>(0)

  var count: Int { lines.load(ordering: .relaxed) }

  func add() { lines.add(1, ordering: .relaxed) }
}
