import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

@Suite struct GrapevineCommandTests {
  private func command(_ line: String) throws -> Invocation {
    try Invocation(arguments: line.split(separator: " ").map { Argument(String($0)) })
  }

  @Test(arguments: [
    ("membrs", "did you mean members?"), ("--json members", "a command must come before"),
    ("members :1 :2", "as in: grapevine members :7000"),
    ("members --state=dead", "live, suspected"),
    ("lead cron", "lead NAME -- COMMAND…"), ("lead a b -- c", "lead NAME"), ("ask", "ask TOPIC"),
    ("ask a --to=b --key=c", "leave out one"), ("reach", "reach MEMBER"),
    ("status --join=:1", "no option “--join”"), ("broadcast a --name=", "--name is “”"),
    ("node --on a", "--on needs a value"), ("node --on a b --on a c", "only one command"),
    ("node --page-host a:1", "--page-host is “a:1”"), ("get :1", "get HOST:PORT MEMBER [KEY]"),
    ("status :1 more", "status [HOST:PORT]"), ("watch :1 --jsn", "did you mean --json?"),
    ("status :70000", "at most 65535"), ("status https://a/", "must begin with http://"),
    ("status :1 --timeout 5", "it must be a duration"),
    ("lead --majority-of 0 a -- b", "from 1 to 64"), ("lead --majority-of 65 a -- b", "1 to 64"),
    ("lead --majority-of a -- b", "the most candidates"), ("lead --minority-wait 25h", "0s to 24h"),
  ])
  func `an invalid argument is rejected with a hint at the correct form`(
    line: String,
    answer: String
  ) {
    let error = #expect(throws: UsageError.self) { try command(line).run() }
    #expect(error?.description.contains(answer) == true)
  }

  @Test(arguments: [
    (":81", ":81"), ("localhost:81/", "localhost:81"), ("web-1", "web-1:7000"),
    ("::1", "[::1]:7000"),
    ("http://[::1]:81/", "[::1]:81"), ("HTTP://web-1:81/members?a#b", "web-1:81"),
  ])
  func `an address can be a host, a port, both, or a URL`(text: String, place: String) throws {
    #expect(try PageClient(text, timeout: .seconds(1)).displayName == place)
  }

  @Test func `without an address, a query asks port 7000 of this machine`() throws {
    #expect(try Query(.members, CommandOptions([], of: .members)).client?.displayName == ":7000")
  }

  @Test(arguments: [
    ("http://127.0.0.1:7001/", "127.0.0.1:7001"), ("web-1", "web-1:7000"), (":81", "127.0.0.1:81"),
  ])
  func `--join accepts a URL, a host or a port, and defaults to port 7000`(
    text: String,
    place: String
  ) throws {
    #expect(try CommandOptions(["--join", Argument(text)], of: .ask).node.joinAddresses == [place])
  }

  @Test(arguments: Subcommand.allCases)
  func `each command's help lists all its options within 80 columns`(command: Subcommand) {
    #expect(command.help.split(separator: "\n").allSatisfy { $0.count <= 80 })
    for option in CommandOptions.table(for: command) {
      #expect(command.help.contains("  \(option.usage) "))
    }
  }

  #if !Encryption
    @Test func `a key file needs the Encryption trait, and the error says how to enable it`() {
      let error = #expect(throws: UsageError.self) { try KeyFile("key") }
      #expect(error?.description.contains("--traits Encryption") == true)
    }
  #endif

  @Test(arguments: [
    ("", "grapevine runs"), ("get -h", "grapevine get: "), ("help node", "grapevine node: "),
    ("node --help", "grapevine node: "), ("--version", "Grapevine 0."),
  ])
  func `help and version texts begin with the program's name`(line: String, start: String) throws {
    guard case .text(let text) = try command(line) else { throw UsageError("it is no text") }
    #expect(text.hasPrefix(start))
  }
}
