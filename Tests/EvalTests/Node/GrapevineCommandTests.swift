import Testing

@testable import EvalScenarios
@testable import GrapevineCommand
@testable import GrapevineCommandLine

@Suite struct GrapevineCommandTests {
  private func command(_ line: String) throws -> Invocation {
    try Invocation(arguments: line.split(separator: " ").map { Argument(String($0)) })
  }

  @Test(arguments: [
    ("membrs", "did you mean members?"), ("--json members", "a command must come before"),
    ("members", "as in: grapevine members :7000"), ("get :1", "get HOST:PORT MEMBER [KEY]"),
    ("status :1 more", "status HOST:PORT"), ("watch :1 --jsn", "did you mean --json?"),
    ("status :70000", "at most 65535"), ("status https://a/", "must begin with http://"),
    ("status :1 --timeout 5", "it must be a duration"),
  ])
  func `a wrong argument is answered with what would be right`(line: String, answer: String) {
    let error = #expect(throws: UsageError.self) { try command(line) }
    #expect(error?.description.contains(answer) == true)
  }

  @Test(arguments: [
    (":81", ":81"), ("web-1", "web-1:7000"), ("::1", "[::1]:7000"),
    ("http://[::1]:81/", "[::1]:81"), ("HTTP://web-1:81/members?a#b", "web-1:81"),
  ])
  func `an address can be typed or pasted`(text: String, place: String) throws {
    #expect(try PageClient(text, timeout: .seconds(1)).place == place)
  }

  @Test(arguments: [
    ("", "grapevine runs"), ("get -h", "grapevine runs"), ("help node", "grapevine node: "),
    ("node --help", "grapevine node: "), ("--version", "Grapevine 0."),
  ])
  func `help names the program`(line: String, start: String) throws {
    guard case .text(let text) = try command(line) else { throw UsageError("it is no text") }
    #expect(text.hasPrefix(start))
  }
}
