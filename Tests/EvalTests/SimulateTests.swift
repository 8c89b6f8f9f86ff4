import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Synchronization
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the `simulate` command, which runs random simulations generated from seeds.
@Suite(.computing, .timeLimit(.minutes(15))) struct SimulateTests {
  private func options(_ arguments: String...) throws -> Options {
    guard case .run(let options) = try Command(arguments: ["simulate"] + arguments) else {
      throw UsageError("help was read instead of a run")
    }
    return options
  }

  private func failure(_ arguments: String...) -> String? {
    EvalTests.failure(["simulate"] + arguments)
  }

  /// Makes short runs; every third seed gets no time to converge, and so fails like a real run.
  private static let hasty: Campaign.SwarmFactory = { seed, _ in
    var options = Swarm.Options()
    options.nodeCount = 2
    options.nameLimit = 2
    options.conditions.latency = .fixed(.milliseconds(100))
    options.configuration.memberExpiry = .seconds(1)
    options.safetyDuration = .milliseconds(100)
    if seed % 3 == 2 { options.convergenceDuration = .zero }
    return Swarm(seed: seed, options: options)
  }

  private func silent() -> EvalScenarios.Progress {
    EvalScenarios.Progress(isTerminal: false, write: { _ in })
  }

  // MARK: Arguments

  @Test func `a seed is a decimal number, a hexadecimal number or a full commit hash`() throws {
    #expect(try options().seed == 0)
    #expect(try options("--seed=17").seed == 17)
    #expect(try options("--seed=0xfF").seed == 255)
    let commit = "de0f9c1b2a3948576061728394a5b6c7d8e9f001"
    let seed = try options("--seed", commit).seed
    #expect(seed == Swarm.seed(ofCommit: commit))
    #expect(try options("--seed", String(commit.dropLast()) + "2").seed != seed)
    #expect(Swarm.seed(ofCommit: String(commit.dropLast())) == nil)
    #expect(failure("--seed", commit.dropLast() + "G")?.contains("a full commit hash") == true)
  }

  @Test func `--seeds starts at a random seed unless --seed is given`() throws {
    #expect(Simulate.withFirstSeed(try options("--seeds=9", "--seed=0")).seed == 0)
    #expect(Simulate.withFirstSeed(try options()).seed == 0)
    let drawn = Set(try (0..<8).map { _ in Simulate.withFirstSeed(try options("--seeds=9")).seed })
    #expect(drawn.count > 1)
  }

  @Test func `the options of a campaign are parsed into their fields`() throws {
    let given = try options(
      "--seeds=50",
      "--jobs=3",
      "--nodes=1",
      "--duration=2min",
      "--keep-going"
    )
    #expect(given.givenSeeds == 50 && given.givenJobs == 3 && given.nodes == 1)
    #expect(given.duration == .seconds(120) && given.keepsGoing)
    #expect(try options().duration == .seconds(60))
    #expect(try options("--trace").printsTrace)
    #expect(try options("--list-faults").listsFaults)
  }

  @Test func `an invalid argument is rejected with a hint at the correct form`() {
    #expect(failure("--trace", "--seeds=2")?.contains("for one seed") == true)
    #expect(failure("--seeds=0")?.contains("from 1 to") == true)
    #expect(failure("--nodes=0")?.contains("for simulate 1 to 1000") == true)
    #expect(failure("--nodes=1001")?.contains("for simulate 1 to 1000") == true)
    #expect(failure("--fault=unknown")?.contains("--list-faults") == true)
    #expect(failure("--loss=0.1")?.contains("doesn't apply to simulate") == true)
    #expect(failure("--interval=1s")?.contains("doesn't apply to simulate") == true)
  }

  @Test func `--fault names the required trait in a build without mutations`() {
    let answer = failure("--fault=never-judge")
    if Simulate.supportsMutations {
      #expect(answer == nil)
    } else {
      #expect(answer?.contains("--traits PlantedFaults") == true)
    }
  }

  @Test func `the replay command keeps the options that affect the run`() throws {
    let start = "swift run -c release eval simulate --seed 0x2a"
    #expect(Simulate.replayCommand(42, try options("--seeds=9", "--jobs=2")) == start)
    let narrowed = try options("--nodes=5", "--duration=1500ms")
    #expect(Simulate.replayCommand(42, narrowed) == start + " --nodes 5 --duration 1500ms")
    #expect(try options("--seed", "0x2a").seed == 42)
  }

  // MARK: Campaigns

  @Test(.slow) func `a campaign's results don't depend on the number of threads`() throws {
    let one = try options("--seeds=8", "--nodes=4", "--duration=2s", "--jobs=1")
    let three = try options("--seeds=8", "--nodes=4", "--duration=2s", "--jobs=3")
    let later = try options("--seeds=8", "--nodes=4", "--duration=2s", "--seed=8")
    let first = try Campaign(one).run(silent())
    let second = try Campaign(three).run(silent())
    #expect(first.seedCount == 8 && first.failures.isEmpty)
    #expect(Simulate.json(first, one).text == Simulate.json(second, one).text)
    #expect(try Campaign(later).run(silent()).fingerprint != first.fingerprint)
  }

  @Test(.slow) func `a campaign stops at a failure and reports the lowest failing seed`()
    throws
  {
    let given = try options("--seeds=300", "--jobs=3")
    let tally = try Campaign(given, swarms: Self.hasty).run(silent())
    let first = try #require(tally.firstFailure)
    #expect(first.seed == 2 && first.failure.kind == .noConvergence)
    #expect(tally.seedCount < 30)
    let all = try options("--seeds=12", "--jobs=3", "--keep-going")
    let whole = try Campaign(all, swarms: Self.hasty).run(silent())
    #expect(whole.seedCount == 8 && whole.failures.count == 4)
    let text = Simulate.lines(whole, all, ElapsedTime(wall: 1, processor: 1)).joined(
      separator: "\n"
    )
    #expect(text.contains("failed: seed 0x2 did not converge:"))
    #expect(text.contains("still pending:\n  node "))
    #expect(text.contains("\n  swift run -c release eval simulate --seed 0x2\n"))
  }

  @Test func `the exit status distinguishes non-convergence from a broken invariant`() throws {
    let given = try options("--seeds=3")
    var tally = try Campaign(given, swarms: Self.hasty).run(silent())
    #expect(Simulate.exitStatus(tally, given) == 1)
    let missed = try #require(tally.firstFailure)
    let broken = Swarm.Failure(
      kind: .brokenInvariant,
      violation: missed.failure.violation,
      pending: []
    )
    tally.failures.append(Tally.FailedRun(index: 1, seed: 1, failure: broken))
    #expect(Simulate.exitStatus(tally, given) == 3)
    #expect(Simulate.exitStatus(Tally(), given) == 0)
  }

  @Test func `a rare path that fifty seeds never hit is a failure, unless options limit the runs`()
    throws
  {
    var tally = Tally()
    tally.seedCount = Simulate.coverageSeedCount - 1
    let given = try options("--seeds=200")
    #expect(Simulate.exitStatus(tally, given) == 0)
    tally.seedCount = Simulate.coverageSeedCount
    #expect(Simulate.exitStatus(tally, given) == 4)
    let text = Simulate.lines(tally, given, ElapsedTime(wall: 1, processor: 1))
    #expect(text.contains { $0.hasPrefix("  snapshot taken: ") })
    #expect(Simulate.exitStatus(tally, try options("--seeds=200", "--nodes=3")) == 0)
    #expect(Simulate.exitStatus(tally, try options("--seeds=200", "--duration=1s")) == 0)
    tally.counts = tally.counts.map { _ in 1 }
    #expect(Simulate.exitStatus(tally, given) == 0)
  }
}

// MARK: Single seeds
extension SimulateTests {
  @Test func `the heading shows the seed and the parameters generated from it`() throws {
    let lines = Simulate.heading(try options("--seed=0x2A"))
    #expect(lines.first?.hasSuffix(" 0x2a") == true)
    for name in ["nodeCount", "configuration.interval", "conditions.loss", "faults.crash"] {
      #expect(lines.contains { $0.hasPrefix(name + " ") }, "\(name)")
    }
  }

  @Test func `the columns of a trace are aligned`() throws {
    let lines = Lines()
    var swarm = Swarm(
      seed: 1,
      options: Swarm.randomOptions(1, nodeCount: 4, safetyDuration: .seconds(3))
    )
    swarm.trace = Trace { lines.add($0) }
    _ = try swarm.run()
    var kinds: Set<String> = []
    for line in lines.all {
      let letters = Array(line)
      #expect(letters.count > 19 && letters[4] == ".", "\(line)")
      #expect([11, 12, 17, 18].allSatisfy { letters[$0] == " " }, "\(line)")
      kinds.insert(String(letters[19...].prefix { $0 != " " }))
    }
    #expect(kinds.isSuperset(of: ["packet", "stream", "process", "member", "join", "scenario"]))
    #expect(lines.all.contains { $0.contains("  heartbeat     → n") && $0.hasSuffix(" delivered") })
  }
}

/// Collects lines from any thread.
private final class Lines: Sendable {
  private let lines = Mutex<[String]>([])

  var all: [String] { lines.withLock { $0 } }

  func add(_ line: String) {
    lines.withLock { $0.append(line) }
  }
}
