internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import Synchronization

/// Runs many simulation seeds in parallel on a pool of threads.
///
/// Each run has its own engines and simulation, so the result of a seed depends neither on other
/// seeds nor on the number of threads.
final class Campaign: Sendable {
  let options: Options
  private let makeSwarm: SwarmFactory
  private let onFailure: FailureHandler
  private let tally: Mutex<Tally> = Mutex(Tally())

  /// Creates the simulation for a seed.
  typealias SwarmFactory = @Sendable (_ seed: UInt64, _ options: Options) -> Swarm

  typealias FailureHandler = @Sendable (_ seed: UInt64, Swarm.Failure) -> Void

  init(
    _ options: Options,
    swarms makeSwarm: @escaping SwarmFactory = Campaign.swarm,
    onFailure: @escaping FailureHandler = { _, _ in }
  ) {
    self.options = options
    self.makeSwarm = makeSwarm
    self.onFailure = onFailure
  }

  /// Creates the simulation for a seed.
  ///
  /// The seed determines every setting that the options don't specify.
  @Sendable static func swarm(_ seed: UInt64, _ options: Options) -> Swarm {
    let (nodes, duration) = (options.givenNodes, options.givenDuration)
    let chosen = Swarm.randomOptions(seed, nodeCount: nodes, safetyDuration: duration)
    var swarm = Swarm(seed: seed, options: chosen)
    // Write each line immediately, so that the trace survives a trap.
    if options.printsTrace { swarm.trace = Trace { StandardOutput.write(lines: [$0]) } }
    return swarm
  }

  /// Runs all seeds, stopping after the first failure unless `--keep-going` is set.
  func run(_ progress: EvalScenarios.Progress) throws -> Tally {
    try SeedPool.run(count: options.seeds, jobs: options.givenJobs) { done in
      if options.givenSeeds != nil { progress.report("\(done) of \(options.seeds) seeds") }
    } body: { [self] index in
      run(index)
      return options.keepsGoing || tally.withLock { $0.failures.isEmpty }
    }
    return tally.withLock { $0 }
  }

  private func run(_ index: Int) {
    let seed = options.seed &+ UInt64(index)
    TrapReport.setMessage(Simulate.trapMessage(seed, options))
    do throws(Swarm.Failure) {
      let report = try makeSwarm(seed, options).run()
      tally.withLock { $0.add(report, seed: seed) }
    } catch {
      tally.withLock { $0.failures.append((index, seed, error)) }
      onFailure(seed, error)
    }
  }
}

/// The totals over many runs, which don't depend on the order in which runs are added.
struct Tally: Sendable {
  var seedCount = 0
  /// A sum of hashes of all runs' fingerprints.
  var fingerprint: UInt64 = 0
  var virtualMilliseconds = 0
  var processes = 0
  var steps = 0
  var packets = 0
  var streams = 0
  var writes = 0
  var convergenceTimes: [Double] = []
  /// For each rare path, how many times it was taken, and in how many runs.
  var counts = [Int](repeating: 0, count: CoverageCounter.all.count)
  var seedCounts = [Int](repeating: 0, count: CoverageCounter.all.count)
  var failures: [FailedRun] = []

  typealias FailedRun = (index: Int, seed: UInt64, failure: Swarm.Failure)

  /// The failure with the earliest seed, regardless of which thread finished first.
  var firstFailure: FailedRun? { failures.min { $0.index < $1.index } }

  /// The rare paths that no run took.
  var neverHit: [CoverageCounter] { zip(CoverageCounter.all, counts).filter { $0.1 == 0 }.map(\.0) }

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
    convergenceTimes.append(report.convergenceTime.milliseconds)
    for (index, count) in report.counts.enumerated() {
      counts[index] += count
      seedCounts[index] += count > 0 ? 1 : 0
    }
  }
}
