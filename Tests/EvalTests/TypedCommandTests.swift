import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of command lines with typing mistakes, pasted characters and foreign encodings.
@Suite struct TypedCommandTests {
  /// Joins `before` and `after` with a byte that is `ü` in Latin-1 and invalid in UTF-8.
  private func latin(_ before: String, _ after: String) -> Argument {
    Argument(bytes: Array(before.utf8) + [0xFC] + Array(after.utf8))
  }

  @Test func `a scenario argument that isn't UTF-8 is rejected`() {
    let file = failure(of: [latin("--json=M", ".json")])
    #expect(file == "--json is “M\\xfc.json”: it must be UTF-8")
    let page = failure(of: ["report", latin("M", ".html")])
    #expect(page == "“M\\xfc.html” is not valid UTF-8")
    #expect(failure(of: [latin("--k", "=1")])?.hasPrefix("eval has no option “--k\\xfc”") == true)
  }

  private static let commas = "; commas may only separate thousands, as in 2,500"

  @Test(arguments: [
    ("sync", "--nodes=2,5", ", for simulate 1 to 1000" + commas),
    ("load", "--rate=0,5", "a whole number from 1 to 1000000" + commas),
    ("sync", "--value-size=1,4KiB", "such as 100 or 4KiB" + commas),
    ("sync", "--big-value=0,5MiB", "such as 64KiB" + commas),
    ("sync", "--seed=1,5", "a full commit hash" + commas),
    ("sync", "--loss=0,25", "such as 0.25 (did you mean 0.25?)"),
    ("sync", "--interval=1,5s", "such as 500ms or 2s (did you mean 1.5s?)"),
    ("idle", "--duration=1,500s", "(did you mean 1.500s or 1500s?)"),
    ("sync", "--interval=1,500ms", "(did you mean 1500ms?)"),
    ("partition", "--shape=0,25", "(did you mean 0.25?)"),
    ("sync", "--keys=10 000", "(did you mean 10000?)"),
    ("sync", "--interval=500 ms", "(did you mean 500ms?)"),
    ("shard", "--tokens=128, 256", "(did you mean 128,256?)"),
    ("shard", "--weights=5,0", "such as 100 or 100,100,300"),
  ])
  func `an ambiguous number is rejected`(
    scenario: String,
    argument: String,
    end: String
  ) {
    let failure = failure([scenario, argument])
    #expect(failure?.hasSuffix(end) == true, "\(failure ?? "taken")")
  }

  @Test func `commas are accepted as thousands separators`() throws {
    #expect(try options("--nodes=2,500").nodes == 2_500)
    #expect(try options("sync", "--keys=1,000,000").keyCount == 1_000_000)
    #expect(try options("sync", "--keys=9", "--value-size=1,024KiB").valueSize == 1_048_576)
    #expect(try options("--seed=1,000").seed == 1_000)
    #expect(try options("shard", "--tokens=128,256").tokens == [128, 256])
  }

  @Test(arguments: [
    (["idle\r"], "there is no scenario “idle\\r” (did you mean idle?)"),
    (["sync", "--live\r"], "eval has no option “--live\\r” (did you mean --live?)"),
    (["--network=loopback\r"], "it must be simulated or loopback (did you mean loopback?)"),
    (["--nodes", "64\r"], ", for simulate 1 to 1000 (did you mean 64?)"),
    (["--json", "my file.json\r"], "must be the name of a file (did you mean my file.json?)"),
    (["report", "x.html\r"], "the FILE.html of report is “x.html\\r”: it must be the name of a"),
    (["compare", "push\r"], "there is no set “push\\r” (did you mean push?)"),
    (["bench", "--only=wire\r"], "there is no benchmark “wire\\r” (did you mean wire?)"),
  ])
  func `errors escape the carriage returns from a script with Windows line endings`(
    arguments: [String],
    answer: String
  ) throws {
    let text = try #require(failure(arguments) as String?)
    #expect(text.contains(answer), "\(text)")
    #expect(text.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control })
  }

  @Test(arguments: [
    "–json", "—json", "––json", "‑‑json", "−−json", "--json\u{A0}", "\u{A0}--json", " --json",
    "--json\u{A0}x", "-json", "—json=x",
  ])
  func `an option with wrong dashes or stray spaces gets the right suggestion`(argument: String) {
    for arguments in [[argument], ["idle", argument]] {
      let failure = failure(arguments)
      #expect(failure?.contains("(did you mean --json?)") == true, "\(failure ?? "taken")")
    }
    #expect(failure(["––value–size=1"])?.contains("(did you mean --value-size?)") == true)
  }

  @Test func `an option isn't consumed as the value of the previous option`() {
    #expect(failure(["sync", "--json", "--live"])?.hasPrefix("--json needs a value") == true)
    #expect(throws: Never.self) { try options("sync", "--json=--live") }
  }
}
