import Grapevine
import GrapevineCore
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

/// Tests of `grapevine node` with typing mistakes, pasted characters and foreign encodings.
@Suite struct TypedNodeOptionTests {
  private func nodeOptions(_ arguments: [Argument]) throws -> NodeOptions {
    guard case .node(let options) = try Invocation(arguments: ["node"] + arguments) else {
      throw UsageError("something else was read")
    }
    return options
  }

  private func failure(of arguments: [Argument]) -> String? {
    let error = #expect(throws: (any Error).self) { try nodeOptions(arguments) }
    return error.map { "\($0)" }
  }

  /// Joins `before` and `after` with a byte that is `ü` in Latin-1 and invalid in UTF-8.
  private func latin(_ before: String, _ after: String) -> Argument {
    Argument(bytes: Array(before.utf8) + [0xFC] + Array(after.utf8))
  }

  @Test(arguments: ["--name", "--label", "--bind", "--join", "--advertise", "--state"])
  func `a node option that isn't UTF-8 is rejected with the option's name`(name: String) {
    let answer = "\(name) is “M\\xfcller”: it must be UTF-8"
    #expect(failure(of: [latin("\(name)=M", "ller")]) == answer)
    #expect(failure(of: [Argument(name), latin("M", "ller")]) == answer)
  }

  @Test func `--set accepts arbitrary bytes in the value, but only UTF-8 in the key`() throws {
    let options = try nodeOptions([latin("--set=city=M", "nchen"), latin("--set=x=", "=")])
    #expect(options.initialKeys.map(\.key) == ["city", "x"])
    #expect(options.initialKeys[0].value == Array("M".utf8) + [0xFC] + Array("nchen".utf8))
    #expect(options.initialKeys[1].value == [0xFC, UInt8(ascii: "=")])
    let key = failure(of: [latin("--set=h", "te=1")])
    #expect(key?.hasPrefix("--set is “h\\xfcte=1”: it must be KEY=VALUE") == true)
  }

  @Test(arguments: [
    ("--json\r", "grapevine node has no option “--json\\r” (did you mean --json?)"),
    ("--interval=500ms\r", "such as 500ms or 2s (did you mean 500ms?)"),
    ("--state=viewer\r", "must be viewer or participant (did you mean viewer?)"),
    ("web-1\r", "node takes only options, not “web-1\\r”"),
    ("--bind=x\r", "--bind is “x\\r”"), ("--join=1.2.3\r", "“1.2.3\\r”"),
    ("--set=a\u{1B}[2J\r", "--set is “a\\u{1b}[2J\\r”"),
  ])
  func `errors escape the carriage returns from a script with Windows line endings`(
    argument: String,
    answer: String
  ) throws {
    let text = try #require(failure(of: [Argument(argument)]))
    #expect(text.contains(answer), "\(text)")
    #expect(text.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control })
  }

  @Test(arguments: ["–json", "−−json", "--json\u{A0}", " --json", "-json", "—json=x"])
  func `an option with wrong dashes or stray spaces gets the right suggestion`(argument: String) {
    #expect(failure(of: [Argument(argument)])?.contains("(did you mean --json?)") == true)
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
