import TestSupport
import GrapevineCore
import GrapevineTransport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite(.computing) struct BenchTests {
  private func outcome(_ arguments: String...) throws -> Outcome {
    guard case .run(let options) = try Command(arguments: ["bench"] + arguments) else {
      throw CommandError("no run")
    }
    return try Program.measureNested(options, Progress(isTerminal: false, write: { _ in }))
  }

  @Test(.slow) func `every benchmark runs, and --operations prints its allocations`() throws {
    // A debug build is slow to create 100,000 members; `.ci/run bench` runs those benchmarks.
    for benchmark in Benchmark.all where !benchmark.name.hasSuffix("-100000") {
      try benchmark.prepare()(1)
    }
    let lines = try outcome("--only=wire", "--operations=2").lines
    #expect(lines.count == Benchmark.named("wire").count)
    for (benchmark, line) in zip(Benchmark.named("wire"), lines) {
      #expect(AllocationCount(in: line, of: benchmark.name)?.line(of: benchmark.name) == line)
    }
  }

  @Test func `the benchmarks of a family are measured in order`() throws {
    let outcome = try outcome("--only=wire.heartbeat")
    #expect(outcome.figures.map(\.name) == ["wire.heartbeat.encode", "wire.heartbeat.decode"])
    #expect(outcome.lines.allSatisfy { $0.count <= 90 }, "\(outcome.lines)")
    let json = Evaluation.json(Options(scenario: .bench), outcome)
    #expect(json.member("failures") == .array([]))
    for (_, value) in outcome.figures {
      guard case .number(let time) = value.member("time_ns") else {
        Issue.record("no time in \(value.text)")
        continue
      }
      #expect(time > 0)
    }
  }

  @Test func `rates per second are formatted in thousands and millions`() throws {
    let benchmark = Benchmark("test", times: 4, each: (1_000_000, "things")) {
      { Benchmark.blackHole($0) }
    }
    let rate = try #require(BenchFigures(measuring: benchmark).rate)
    #expect(rate > 0)
    #expect(BenchFigures(name: "a", time: 400, output: (2, "things")).rate == 5e6)
    #expect(Bench.text(rate: 12_345_678, of: "things") == "12.3 M things")
    #expect(Bench.text(rate: 99_950, of: "") == "100 k")
    #expect(Bench.text(rate: 7, of: "things") == "7 things")
  }

  @Test func `benchmark names are unique, and none is also the name of a family`() {
    for benchmark in Benchmark.all {
      #expect(Benchmark.named(benchmark.name).map(\.name) == [benchmark.name])
      #expect(benchmark.operationCount > 0)
    }
    #expect(Benchmark.named("shard").count == 13)
    #expect(Benchmark.named("shard.owner.ring").isEmpty)
    #expect(Benchmark.allNames.contains("shard.owner"))
    // The module with the help text can't see the benchmarks, so it has a copy of the list.
    let names = Benchmark.allNames.filter { $0.count { $0 == "." } == 1 }
    let families = "The families are \(names.joined(separator: ", "))."
    #expect(Scenario.explanations[.bench]?.hasSuffix(families) == true)
  }

  @Test(arguments: [
    (["--only=shard.ovner"], "there is no benchmark “shard.ovner” (did you mean shard.owner?)"),
    (["--only="], "there is no benchmark “”"), (["--nodes=5"], "doesn't apply to bench"),
    (["--seed=5"], "doesn't apply to bench"), (["--check="], "the name of a file"),
    (["--record="], "the name of a file"), (["--operations=-1"], "a whole number from 0"),
    (["--operations=1", "--check=a"], "--operations measures nothing for --check"),
    (["--operations=1", "--record=a"], "--operations measures nothing for --record"),
    (["--operations=1", "--json=a"], "--operations measures nothing for --json"),
    (["--only=shard", "--record=a"], "--record is for all benchmarks: leave out --only"),
  ])
  func `invalid arguments are rejected with an explanation`(arguments: [String], answer: String) {
    let failure = failure(["bench"] + arguments)
    #expect(failure?.contains(answer) == true, "\(failure ?? "taken")")
  }

  @Test func `--check is rejected in a debug build`() {
    let error = #expect(throws: CommandError.self) { try outcome("--check=/nowhere") }
    #expect(error?.description.contains("debug build") == true)
  }

  @Test func `a benchmark's allocations are counted to the byte`() throws {
    let benchmark = Benchmark("test", times: 10) {
      { count in
        for _ in 0..<count {
          Benchmark.blackHole([UInt8](unsafeUninitializedCapacity: 968) { $1 = 1 }.count)
        }
      }
    }
    let figures = try BenchFigures(measuring: benchmark)
    #expect(figures.allocations == 1)
    #expect(try #require(figures.bytes) == 968 + 32)
  }
}

@Suite struct AllocationLineTests {
  @Test func `allocation counts are parsed from output that has other lines too`() {
    let made = AllocationCount(count: 12, size: 345)
    let text = "==1== Callgrind\na.bc: 1 allocations, 2 bytes\n\(made.line(of: "a.b"))\n==1==\n"
    #expect(AllocationCount(in: text, of: "a.b") == made)
    #expect(AllocationCount(in: text, of: "a") == nil)
    #expect(AllocationCount(in: "a: x allocations, 2 bytes", of: "a") == nil)
    #expect(AllocationCount(in: "a: 1 allocations", of: "a") == nil)
    #expect(AllocationCount(in: "", of: "a") == nil)
  }
}

@Suite(.computing) struct BenchThreadTests {
  @Test func `allocations on other threads count when they are credited to the benchmark`() throws {
    let benchmark = Benchmark("test", times: 4) {
      { count in
        let thread = try NativeThread(name: "bench") {
          AllocationCount.credit {
            for _ in 0..<count {
              Benchmark.blackHole([UInt8](unsafeUninitializedCapacity: 968) { $1 = 1 }.count)
            }
          }
        }
        thread.join()
      }
    }
    let figures = try BenchFigures(measuring: benchmark.timedOnly)
    #expect(!figures.isChecked)
    #expect(try #require(figures.allocations) >= 1)
  }

  @Test func `the node, sockets and view benchmarks are only timed, not checked`() {
    let timed = Benchmark.all.filter { !$0.isChecked }.map(\.name)
    #expect(timed == ["node", "sockets", "view"].flatMap(Benchmark.named).map(\.name))
  }
}

extension Thresholds {
  fileprivate init(text: String) throws { try self.init(file: Array(text.utf8)) }
}

@Suite struct ThresholdTests {
  private func text(_ counts: String, build: String = Thresholds.build) -> String {
    #"{"build": "\#(build)", "shard.key": {\#(counts)}}"#
  }

  private func figures(_ instructions: Double?, _ allocations: Double?) -> BenchFigures {
    BenchFigures(name: "shard.key", instructions: instructions, allocations: allocations, bytes: 7)
  }

  private let limits = #""instructions": 1000, "allocations": 0, "bytes": 7"#

  @Test(
    arguments: [
      (1_020, 0, nil),
      (1_020.01, 0, "shard.key: 1020.01 instructions, more (2.0 %) than 1000"),
      (1_500, 0, "shard.key: 1500 instructions, more (50.0 %) than 1000"),
      (1_000, 0.01, "shard.key: 0.01 allocations, more than 0"),
      (nil, 0, "shard.key: instructions could not be counted"),
    ] as [(Double?, Double, String?)]
  )
  func `a count may exceed its threshold by two percent, and no more`(
    instructions: Double?,
    allocations: Double,
    failure: String?
  ) throws {
    let verdict = try Thresholds(text: text(limits)).check([
      figures(instructions, allocations)
    ])
    #expect(verdict.failures == (failure.map { [$0] } ?? []))
    #expect(verdict.improvements.isEmpty)
  }

  @Test func `an improvement is reported and doesn't fail the check`() throws {
    let thresholds = try Thresholds(text: text(limits))
    #expect(thresholds.check([figures(980, 0)]) == Thresholds.CheckResult())
    let better = thresholds.check([figures(979, 0)])
    #expect(better.failures.isEmpty)
    #expect(better.improvements == ["shard.key: 979 instructions, less (2.1 %) than 1000"])
  }

  @Test func `a benchmark without a threshold fails, as does a threshold without a benchmark`()
    throws
  {
    let other = text(limits).replacing("shard.key", with: "shard.kee")
    #expect(
      try Thresholds(text: other).check([figures(1_000, 0)]).failures == [
        "shard.key has no threshold: --record writes it",
        "shard.kee has a threshold, but isn't a checked benchmark",
      ]
    )
  }

  @Test func `timed-only benchmarks are neither recorded nor checked`() throws {
    let timed = BenchFigures(name: "node.set.threads-8", isChecked: false, time: 5)
    let found = [figures(1_000, 0), timed]
    #expect(try Thresholds(text: text(limits)).check(found) == Thresholds.CheckResult())
    #expect(try Thresholds.json(found).text.contains("node.set") == false)
    let other = text(limits).replacing("shard.key", with: "node.set.threads-8")
    #expect(
      try Thresholds(text: other).check([timed]).failures == [
        "nothing was checked: these benchmarks are only timed",
        "node.set.threads-8 has a threshold, but isn't a checked benchmark",
      ]
    )
  }

  @Test func `recorded thresholds pass a check with the same results`() throws {
    let found = [figures(1_234.567, 0.5)]
    let text = try Thresholds.json(found).text
    #expect(
      text.contains(#""shard.key": {"instructions": 1234.57, "allocations": 0.5, "bytes": 7}"#)
    )
    #expect(try Thresholds(text: text).check(found) == Thresholds.CheckResult())
    #expect(throws: CommandError.self) { try Thresholds.json([figures(nil, 0)]) }
  }

  @Test func `recorded counts are rounded up, so rare allocations don't become zero`() throws {
    let found = [figures(1_000.001, 4.0 / 1_024)]
    let text = try Thresholds.json(found).text
    #expect(text.contains(#""instructions": 1000.01, "allocations": 0.01, "#))
    #expect(try Thresholds(text: text).check(found) == Thresholds.CheckResult())
  }

  @Test(arguments: [
    ("[]", "it isn't a JSON object"), ("{", "line 1, column 2: a name in quotes is expected"),
    ("{}", "it has no “build”"),
    (#"{"build": "vax"}"#, "it is for “vax”, but this build is"),
    ("K: 1", "“K” isn't an object"),
    (#"K: {"instructions": "x"}"#, "“instructions” of “K” isn't a number"),
    (#"K: {"instructions": -1}"#, "“instructions” of “K” is negative"),
    (#"K: {"seconds": 1}"#, "“K” has an unknown count “seconds”"),
    (#"K: {"instructions": 1, "bytes": 2}"#, "“K” has no “allocations”"),
  ])
  func `an invalid thresholds file is rejected with the reason`(short: String, answer: String) {
    let text =
      short.hasPrefix("K:")
      ? #"{"build": "\#(Thresholds.build)", "K"\#(short.dropFirst())}"# : short
    let error = #expect(throws: CommandError.self) { try Thresholds(text: text) }
    #expect(error?.description.contains(answer) == true, "\(String(describing: error))")
  }
}

@Suite struct CallgrindTests {
  @Test func `the instruction count comes from the last totals line`() {
    let text = "totals: 1\nfn=(2) totals: 5\nfn=a\n+1 7\n\ntotals: 11633778\n"
    #expect(Callgrind.parseTotal(text) == 11_633_778)
    #expect(Callgrind.parseTotal("summary: 5\n") == nil)
    #expect(Callgrind.parseTotal("totals: x\n") == nil)
  }

  @Test func `a program still runs after its section table is removed`() throws {
    let folder = try TemporaryFolder()
    let program = "\(folder.path)/true"
    let image = Callgrind.withoutSections(try readBytes("/bin/echo"))
    // Another test's child could inherit the open file, which could then not be executed.
    try OutputFile(path: program + ".image", mode: 0o700).write(image)
    #expect(try ChildProgram(["/bin/cp", program + ".image", program]).wait() == 0)
    let child = try ChildProgram([program, "one", "two"])
    #expect(child.wait() == 0)
    #expect(child.output == "one two\n")
  }

  @Test func `a child program reports its exit status and sees only the given environment`() throws
  {
    let script = "echo $ONE$HOME >&2; exit 7"
    let child = try ChildProgram(["/bin/sh", "-c", script], environment: ["ONE=1"])
    #expect(child.wait() == 7)
    #expect(child.output == "1\n")
    #expect(try ChildProgram(["/bin/sh", "-c", "kill -9 $$"]).wait() == 128 + 9)
    let error = #expect(throws: CommandError.self) {
      _ = try ChildProgram(["/nowhere/x"]).wait()
    }
    #expect(error?.description == "can't start /nowhere/x: No such file or directory")
    #expect(ChildProgram.find("sh") != nil)
    #expect(ChildProgram.find("no-such-program") == nil)
  }

  @Test func `a temporary folder is deleted with its files`() throws {
    func fill() throws -> String {
      let folder = try TemporaryFolder()
      try OutputFile(path: "\(folder.path)/one").write("1")
      #expect((try? readFile("\(folder.path)/one")) == "1")
      return folder.path
    }
    let path = try fill()
    #expect(throws: CommandError.self) { _ = try OutputFile(path: "\(path)/two") }
  }
}
