internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import Synchronization

/// Many seeds, each run on one of some threads.
///
/// Engine and simulation are values of their run, so what comes of a seed does not depend on the
/// others, nor on the number of threads.
final class Campaign: Sendable {
  let options: Options
  private let makeSwarm: SwarmMaker
  private let onFailure: FailureHandler
  private let state = Mutex(State())

  private struct State {
    var nextIndex = 0
    var workingCount = 0
    var tally = Tally()
  }

  /// Says what the run of a seed is made of.
  typealias SwarmMaker = @Sendable (_ seed: UInt64, _ options: Options) -> Swarm

  typealias FailureHandler = @Sendable (_ seed: UInt64, Swarm.Failure) -> Void

  init(
    _ options: Options,
    swarms makeSwarm: @escaping SwarmMaker = Campaign.swarm,
    onFailure: @escaping FailureHandler = { _, _ in }
  ) {
    self.options = options
    self.makeSwarm = makeSwarm
    self.onFailure = onFailure
  }

  /// The run that the seed gives, as far as the options leave it to that.
  @Sendable static func swarm(_ seed: UInt64, _ options: Options) -> Swarm {
    let (nodes, duration) = (options.givenNodes, options.givenDuration)
    let chosen = Swarm.drawOptions(seed, nodeCount: nodes, safetyDuration: duration)
    var swarm = Swarm(seed: seed, options: chosen)
    // Line by line, so that those before a trap are there.
    if options.traces { swarm.trace = Trace { StandardOutput.write(lines: [$0]) } }
    return swarm
  }

  /// Runs all seeds, or those up to the first that fails.
  func run(_ progress: EvalScenarios.Progress) throws -> Tally {
    let count = min(options.givenJobs ?? WorkerThread.processorCount, options.seeds)
    state.withLock { $0.workingCount = count }
    for _ in 0..<count {
      // It is not waited for: what counts is the last that it does.
      _ = try WorkerThread { [self] in
        while let index = nextIndex() { run(index) }
        TrapReport.prepare(nil)
        state.withLock { $0.workingCount -= 1 }
      }
    }
    while state.withLock({ $0.workingCount }) > 0 {
      MachineClock.sleep(.milliseconds(20))
      guard options.givenSeeds != nil else { continue }
      let done = state.withLock { $0.tally.seedCount + $0.tally.failures.count }
      progress.report("\(done) of \(options.seeds) seeds")
    }
    return state.withLock { $0.tally }
  }

  private func nextIndex() -> Int? {
    state.withLock { state in
      let index = state.nextIndex
      let goesOn = options.keepsGoing || state.tally.failures.isEmpty
      guard index < options.seeds, goesOn else { return nil }
      state.nextIndex += 1
      return index
    }
  }

  private func run(_ index: Int) {
    let seed = options.seed &+ UInt64(index)
    TrapReport.prepare(Simulate.trapLine(seed, options))
    do throws(Swarm.Failure) {
      let report = try makeSwarm(seed, options).run()
      state.withLock { $0.tally.add(report, seed: seed) }
    } catch {
      state.withLock { $0.tally.failures.append((index, seed, error)) }
      onFailure(seed, error)
    }
  }
}

/// What runs came to, added up; the order in which they are added does not matter.
struct Tally: Sendable {
  var seedCount = 0
  /// A sum over all runs' fingerprints.
  var fingerprint: UInt64 = 0
  var virtualMilliseconds = 0
  var processes = 0
  var steps = 0
  var packets = 0
  var streams = 0
  var writes = 0
  var healing: [Double] = []
  /// Beside each of ``Sometimes/all`` how often it came to pass, and in how many runs.
  var counts = [Int](repeating: 0, count: Sometimes.all.count)
  var seedCounts = [Int](repeating: 0, count: Sometimes.all.count)
  var failures: [Failed] = []

  typealias Failed = (index: Int, seed: UInt64, failure: Swarm.Failure)

  /// The failure of the smallest seed, which does not depend on who was first.
  var firstFailure: Failed? { failures.min { $0.index < $1.index } }

  /// What no run met.
  var neverHit: [Sometimes] { zip(Sometimes.all, counts).filter { $0.1 == 0 }.map(\.0) }

  mutating func add(_ report: Swarm.Report, seed: UInt64) {
    seedCount += 1
    var mixer = Xoshiro256(seed: report.fingerprint ^ seed)
    fingerprint &+= mixer.next()
    virtualMilliseconds += Int(report.duration.nanoseconds / 1_000_000)
    processes += report.processCount
    steps += report.stepCount
    packets += report.packetCount
    streams += report.streamCount
    writes += report.writeCount
    healing.append(report.healing.milliseconds)
    for (index, count) in report.counts.enumerated() {
      counts[index] += count
      seedCounts[index] += count > 0 ? 1 : 0
    }
  }
}
