import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

struct SliceTests {
  private let simulation: Simulation = Simulation(seed: 1, checking: .limits)

  private func makeEngine() -> Engine {
    var configuration = GossipConfiguration()
    configuration.tombstoneAge = .seconds(1)
    return simulation.engine(at: simulation.add(name: "a", configuration: configuration))
  }

  @Test func `many keys expire in slices, and their tombstones go in slices`() throws {
    var engine = makeEngine()
    let (start, count) = (engine.nextDeadline, 2 * LocalState.compactionLimit + 100)
    let changes: [Change] = (0..<count).map {
      .set(key: "\($0)", value: [], timeToLive: .seconds(1))
    }
    _ = try engine.update(changes, now: start)
    var steps: [Int] = []
    while case let now = engine.nextDeadline, now < start + .seconds(5) {
      let before = engine.report(now: now).state.tombstones
      engine.advance(to: now)
      steps.append(engine.report(now: now).state.tombstones - before)
    }
    #expect(steps.filter { $0 > 0 } == Array(repeating: LocalState.expiryLimit, count: 16) + [100])
    #expect(
      steps.filter { $0 < 0 } == [-LocalState.compactionLimit, LocalState.compactionLimit - count]
    )
  }

  @Test func `fast deletions compact without waiting for a round`() throws {
    var engine = makeEngine()
    let start = engine.nextDeadline
    for second in 0..<3 {
      let keys: [String] = (0..<3_000).map { "\(second)/\($0)" }
      let changes: [Change] = keys.flatMap { [.set(key: $0, value: []), .delete(key: $0)] }
      _ = try engine.update(changes, now: start + .seconds(second))
    }
    #expect(engine.report(now: start).state.tombstones == 3_000)
  }
}
