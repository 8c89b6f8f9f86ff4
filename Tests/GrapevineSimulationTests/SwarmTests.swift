import Glibc
import GrapevineCore
import GrapevineSimulation
import Pacing
import Synchronization
import Testing

/// The seeds to try: 50 to 55, in a debug build 50 alone, or `CASES` of them from `SEED` on.
///
/// `eval simulate` runs many, these among them.
private let seeds: Range<UInt64> = {
  func number(_ name: String) -> UInt64? {
    getenv(name).flatMap { UInt64(String(cString: $0)) }
  }
  let first = number("SEED") ?? 50
  return first..<(first + (number("CASES") ?? Scale.pick(1, usual: 6, full: 6)))
}()

/// Seeds that draw everything, in groups so that a failure names its seed soon.
@Suite(.computing) struct SwarmTests {
  @Test(.slow, arguments: seeds)
  func `whatever a seed draws, peace brings accord`(seed: UInt64) throws {
    let swarm = Swarm(seed: seed)
    let report = try swarm.run()
    #expect(report.processCount >= swarm.options.nodeCount)
    #expect(report.duration > swarm.options.safetyDuration)
  }

  @Test(.slow) func `a seed draws the same run again, and a trace changes nothing`() throws {
    let lines = LineCount()
    for seed in Scale.pick(100..<101, usual: 100..<104, full: 100..<104) as Range<UInt64> {
      var swarm = brief(seed)
      let plain = try swarm.run()
      swarm.trace = Trace { _ in lines.add() }
      #expect(try swarm.run() == plain)
    }
    #expect(lines.count > 1_000)
  }

  @Test func `a rare path has a name of its own`() {
    #expect(Set(Sometimes.all.map(\.name)).count == Sometimes.all.count)
    #expect(Sometimes.all.count > 40)
  }

  /// All but those of which the swarm sees nothing: locks and messages have runs of their own.
  @Test func `every limit of a node is drawn by some seed`() {
    func values(_ configuration: GossipConfiguration) -> [(name: String, text: String)] {
      Mirror(reflecting: configuration).children.map { ($0.label ?? "", "\($0.value)") }
    }
    let usual = values(GossipConfiguration())
    var undrawn = Set(usual.map(\.name))
    for seed in 0..<400 as Range<UInt64> {
      let drawn = values(Swarm.drawOptions(seed).configuration)
      for (value, other) in zip(drawn, usual) where value.text != other.text {
        undrawn.remove(value.name)
      }
    }
    #expect(undrawn == ["lockGrace", "lockMemoryLimit", "messages"])
  }

  /// A run with little time for faults.
  private func brief(_ seed: UInt64) -> Swarm {
    var options = Swarm(seed: seed).options
    options.safetyDuration = .seconds(8)
    return Swarm(seed: seed, options: options)
  }
}

/// Lines that were written, by whichever thread.
private final class LineCount: Sendable {
  private let lines = Atomic<Int>(0)

  var count: Int { lines.load(ordering: .relaxed) }

  func add() { lines.add(1, ordering: .relaxed) }
}
