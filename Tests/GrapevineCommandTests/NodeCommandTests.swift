import Grapevine
import GrapevineCore
import GrapevineSharding
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

@Suite struct NodeCommandTests {
  private func options(_ arguments: String...) throws -> NodeOptions {
    try NodeOptions(arguments: arguments.map { Argument($0) })
  }

  private func failure(_ arguments: [String]) -> String? {
    let error = #expect(throws: (any Error).self) {
      try NodeOptions(arguments: arguments.map { Argument($0) })
    }
    return error.map { "\($0)" }
  }

  @Test func `by default, a node binds port 7000 and is named after its host and port`() throws {
    let options = try options()
    #expect(options == NodeOptions())
    #expect(options.bind == ":7000")
    #expect(options.name == "\(ProcessIdentity.hostName)-7000")
    #expect(try self.options("--bind=[::1]:81").name == "\(ProcessIdentity.hostName)-81")
  }

  @Test func `with a random port, the default name ends in the process ID`() throws {
    let name = "\(ProcessIdentity.hostName)-\(ProcessIdentity.pid)"
    #expect(try options("--bind=:0").name == name)
    #expect(try options("--bind", "127.0.0.1:0").name == name)
    #expect(try options("--bind=127.0.0.1:10").name.hasSuffix("-10"))
  }

  @Test func `each option is parsed into its field`() throws {
    var expected = NodeOptions()
    expected.bind = "[::1]:7001"
    expected.joinAddresses = ["a.example", "[::1]:7000", "::1", "10.0.0.7", "b:1"]
    expected.joinTimeout = .milliseconds(1_500)
    expected.advertise = "10.0.0.8"
    expected.explicitName = "web 1"
    expected.label = "production"
    expected.interval = .milliseconds(200)
    expected.initialKeys = [
      .init(key: "role", value: Array("web".utf8)),
      .init(key: "sum", value: Array("1 + 1 = 2".utf8)), .init(key: "empty", value: []),
    ]
    expected.state = .participant
    expected.isJSON = true
    let given = try options(
      "--bind",
      "[::1]:7001",
      "--join=a.example",
      "--join=[::1]:7000",
      "--join",
      "::1",
      "--join",
      "10.0.0.7",
      "--join=b:1",
      "--join-timeout=1.5s",
      "--advertise=10.0.0.8",
      "--name=web 1",
      "--label",
      "production",
      "--interval=200ms",
      "--set",
      "role=web",
      "--set=sum=1 + 1 = 2",
      "--set=empty=",
      "--state=participant",
      "--json"
    )
    #expect(given == expected)
    let configuration = given.configuration
    #expect(configuration.bind == "[::1]:7001" && configuration.advertise == "10.0.0.8")
    #expect(configuration.name == "web 1" && configuration.gossip.label == "production")
    #expect(configuration.gossip.interval == .milliseconds(200))
  }

  @Test(arguments: [
    ("--bnd=:1", "node has no option “--bnd” (did you mean --bind?)"),
    ("-v", "node has no option “-v”: grapevine node --help lists the options"),
    ("10.0.0.7", "node takes only options, not “10.0.0.7”; to join a node there: --join 10.0.0.7"),
    ("--bind", "--bind needs a value: --bind ADDRESS, “:port”"),
    // The reasons for invalid addresses and names come from the library, which tests them.
    ("--bind=7000", "--bind is “7000”: "), ("--bind=localhost:7000", "is “localhost:7000”: "),
    ("--bind=:70000", "--bind is “:70000”: "), ("--join=", "--join is “”: "),
    ("--join=a, b", "--join is “a, b”: "),
    ("--join=10.0.0.7:65536", "--join is “10.0.0.7:65536”: "),
    ("--join=10.0.0.7:0", "--join is “10.0.0.7:0”: "),
    ("--join=0.0.0.0", "--join is “0.0.0.0”: "),
    ("--join=fe80::1%lo", "--join is “fe80::1%lo”: "), ("--join=1.2.3", "--join is “1.2.3”: "),
    ("--advertise=example.org", "--advertise is “example.org”: "),
    ("--name=", "--name is “”: "), ("--label=", "--label is “”: "),
    ("--join-timeout=10", "--join-timeout is “10”: it must be a duration from 100ms to 24h"),
    ("--interval=1", "--interval is “1”: it must be a duration from 10ms to 60min"),
    ("--interval=9ms", "it must be a duration from 10ms to 60min, such as 500ms or 2s"),
    ("--set=role", "--set is “role”: it must be KEY=VALUE, such as role=web"),
    ("--set==web", "--set is “=web”: it must be KEY=VALUE"),
    ("--set=grapevine:leaving=1", "that does not begin with grapevine:"),
    ("--state=terminating", "--state is “terminating”: it must be viewer or participant"),
    ("--json=out.json", "--json takes no value"),
  ])
  func `an invalid argument is rejected with a hint at the correct form`(
    argument: String,
    answer: String
  ) {
    let failure = failure([argument])
    #expect(failure?.contains(answer) == true, "\(failure ?? "taken")")
  }

  @Test func `a preset supplies the gossip settings, and explicit options override it`() throws {
    let interval = try options("--preset=wan").configuration.gossip.interval
    #expect(interval == GossipConfiguration.wan.interval)
    let gossip = try options("--interval=500ms", "--label=a", "--preset=local").configuration.gossip
    #expect(gossip.interval == .milliseconds(500) && gossip.label == "a")
  }

  @Test(arguments: [
    ("local", "0.0.0.0:81", "http://127.0.0.1:81/"), ("local", "[::]:81", "http://[::1]:81/"),
    ("local", "127.0.0.2:81", "http://127.0.0.2:81/"), ("local", "192.0.2.1:81", ""),
    ("network", "0.0.0.0:81", "http://192.0.2.1:82/"), ("off", "127.0.0.1:81", ""),
  ])
  func `the status page's URL has an address at which the page is reachable`(
    who: String,
    bind: String,
    url: String
  ) throws {
    let options = try options("--status-page", who, "--bind", bind)
    let (bound, advertised) = (try #require(Endpoint(bind)), Endpoint(ipv4: 0xC000_0201, port: 82))
    #expect((options.pageURL(bound: bound, advertised: advertised) ?? "") == url)
  }

  @Test func `--page-host adds host names to the status page`() throws {
    let options = try options("--status-page=network", "--page-host=web-1", "--page-host=a.lan")
    #expect(options.configuration.statusPage.hosts == ["web-1", "a.lan"])
  }

  @Test func `repeated, incomplete and oversized arguments are rejected`() {
    #expect(failure(["--name=a", "--name=b"])?.contains("given twice") == true)
    #expect(failure(["--name", "--json"])?.contains("--name needs a value") == true)
    let long = failure(["--set=\(String(repeating: "k", count: 1_025))=x"])
    #expect(long?.contains("1 to 1024 bytes") == true)
    #expect(long.map { $0.count < 300 } == true)
  }

  @Test func `the help lists every option and command within 80 columns`() throws {
    let text = NodeHelp.help(executable: "grapevine").text
    #expect(text.split(separator: "\n").allSatisfy { $0.count <= 80 })
    for option in NodeOptions.table { #expect(text.contains("  \(option.name)")) }
    for (usage, _) in Request.instructionUsages { #expect(text.contains("  \(usage)")) }
  }

  @Test(arguments: ["--bind", "--join-timeout", "--interval", "--state", "--status-page"])
  func `the defaults in the help match the actual defaults`(name: String) throws {
    let option = try #require(NodeOptions.table.first { $0.name == name })
    var options = NodeOptions()
    try option.assign(&options, Argument(option.defaultText(options)))
    #expect(options == NodeOptions())
  }
}
