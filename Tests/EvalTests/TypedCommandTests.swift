import Grapevine
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommand
@testable import GrapevineCommandLine
@testable import eval

/// Tests of command lines with typing mistakes, pasted characters and foreign encodings.
@Suite struct TypedCommandTests {
  /// Joins `before` and `after` with a byte that is `ü` in Latin-1 and invalid in UTF-8.
  private func latin(_ before: String, _ after: String) -> Argument {
    Argument(bytes: Array(before.utf8) + [0xFC] + Array(after.utf8))
  }

  @Test(arguments: ["--name", "--label", "--bind", "--join", "--advertise", "--state"])
  func `a node option that isn't UTF-8 is rejected with the option's name`(name: String) {
    let answer = "\(name) is “M\\xfcller”: it must be UTF-8"
    #expect(failure(of: ["node", latin("\(name)=M", "ller")]) == answer)
    #expect(failure(of: ["node", Argument(name), latin("M", "ller")]) == answer)
  }

  @Test func `a scenario argument that isn't UTF-8 is rejected`() {
    let file = failure(of: [latin("--json=M", ".json")])
    #expect(file == "--json is “M\\xfc.json”: it must be UTF-8")
    let page = failure(of: ["report", latin("M", ".html")])
    #expect(page == "“M\\xfc.html” is not valid UTF-8")
    #expect(failure(of: [latin("--k", "=1")])?.hasPrefix("eval has no option “--k\\xfc”") == true)
  }

  @Test func `--set accepts arbitrary bytes in the value, but only UTF-8 in the key`() throws {
    let options = try nodeOptions([latin("--set=city=M", "nchen"), latin("--set=x=", "=")])
    #expect(options.initialKeys.map(\.key) == ["city", "x"])
    #expect(options.initialKeys[0].value == Array("M".utf8) + [0xFC] + Array("nchen".utf8))
    #expect(options.initialKeys[1].value == [0xFC, UInt8(ascii: "=")])
    let key = failure(of: ["node", latin("--set=h", "te=1")])
    #expect(key?.hasPrefix("--set is “h\\xfcte=1”: it must be KEY=VALUE") == true)
  }

  private static let commas = "; commas may only separate thousands, as in 2,500"

  @Test(arguments: [
    ("sync", "--nodes=2,5", ", for simulate 1 to 1000" + commas),
    ("throughput", "--rate=0,5", "a whole number from 1 to 1000000" + commas),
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
    (["node", "--json\r"], "eval node has no option “--json\\r” (did you mean --json?)"),
    (["node", "--interval=500ms\r"], "such as 500ms or 2s (did you mean 500ms?)"),
    (["node", "--state=viewer\r"], "must be viewer or participant (did you mean viewer?)"),
    (["node", "web-1\r"], "node takes only options, not “web-1\\r”"),
    (["node", "--bind=x\r"], "--bind is “x\\r”"), (["node", "--join=1.2.3\r"], "“1.2.3\\r”"),
    (["node", "--set=a\u{1B}[2J\r"], "--set is “a\\u{1b}[2J\\r”"),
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
    for arguments in [[argument], ["idle", argument], ["node", argument]] {
      let failure = failure(arguments)
      #expect(failure?.contains("(did you mean --json?)") == true, "\(failure ?? "taken")")
    }
    #expect(failure(["––value–size=1"])?.contains("(did you mean --value-size?)") == true)
  }

  @Test func `an option isn't consumed as the value of the previous option`() {
    #expect(failure(["sync", "--json", "--live"])?.hasPrefix("--json needs a value") == true)
    #expect(throws: Never.self) { try options("sync", "--json=--live") }
  }

  @Test func `the name and label are passed on verbatim, and join addresses are trimmed`() throws {
    let options = try nodeOptions([
      "--name= web-1\r\n", "--label=prod\n", "--join=10.0.0.7 ", "--join=\tb:7000\r",
    ])
    #expect(options.configuration.name == " web-1\r\n")
    #expect(options.configuration.gossip.label == "prod\n")
    #expect(options.joinAddresses == ["10.0.0.7", "b:7000"])
  }

  @Test func `port 0 is recognized as random despite surrounding whitespace`() throws {
    let options = try nodeOptions(["--bind=:0\r"])
    #expect(options.name == "\(ProcessIdentity.hostName)-\(ProcessIdentity.pid)")
  }
}
