import Glibc
import Grapevine
import GrapevineTransport
import TestSupport
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

/// Tests the parts of a node as a service; `Tests/Scenes/daemon.py` runs the whole command.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct DaemonTests {
  private func variables(_ texts: [String]) -> OptionVariables {
    OptionVariables(variables: texts.map { Argument("GRAPEVINE_\($0)") })
  }

  private func node(_ arguments: [Argument] = [], with texts: String...) throws -> NodeOptions {
    try NodeOptions(arguments: arguments, variables: variables(texts))
  }

  @Test func `variables mean the same as options, and give way to them`() throws {
    let options = try node(
      ["--name=a"],
      with: "NAME=b",
      "JOIN=x, y z",
      "TCP_ONLY=true\r",
      "JSON=0",
      "LABEL=",
      "ON_TIMEOUT=5m",
      #"SET=a=1,2 "b=3 4""#,
      "ON=s \"echo 1\" t echo \"2\"\nu cat",
      "CHECK=k=v test -e up"
    )
    let expected = try node([
      "--name=a", "--join=x", "--join=y", "--join=z", "--tcp-only", "--on-timeout=300s",
      "--set=a=1,2", "--set=b=3 4", "--on", "s", "echo 1", "--on", "t", "echo \"2\"", "--on", "u",
      "cat", "--check", "k=v", "test -e up",
    ])
    #expect(options == expected)
  }

  @Test func `the variables of a job or a handler are no options`() throws {
    let options =
      try node(with: "NODE=a", "EPOCH=1", "ELECTION=e", "TOPIC=t", "SENDER=s", "KIND=message")
    #expect(try options == node())
  }

  @Test(arguments: [
    "JSON=maybe", "INTERVAL=5", "ON=topic", "SET=\"a", "CHECK=key true", "SET='a=1 b=2'",
    "ON=a 'cat' b 'cat'",
  ])
  func `an error names the variable`(text: String) {
    let error = #expect(throws: UsageError.self) { try node(with: text) }
    #expect(error?.description.hasPrefix("GRAPEVINE_\(text.prefix { $0 != "=" }): ") == true)
  }

  @Test(arguments: [
    ("members", "CONTROL=c JOIN=j STATE=participant", "control"), ("members", "JOIN=j", "join"),
    ("members", "LABEL=l NAME=n", "page"), ("members host", "CONTROL=c JOIN=j", "page"),
    ("get web role", "CONTROL=c", "control"), ("get :7000 web", "CONTROL=c", "page"),
    ("ask --join=j t", "CONTROL=c", "join"), ("lead e -- true", "CONTROL=c", "join"),
    ("watch --key=k -- cat", "CONTROL=c", "control"), ("watch --key=k -- cat", "", "join"),
  ])
  func `arguments choose the node before variables do`(line: String, texts: String, way: String)
    throws
  {
    let words = line.split(separator: " ").map(String.init)
    let options = try CommandOptions(
      words.dropFirst().map { Argument($0) },
      of: #require(Subcommand(rawValue: words[0])),
      variables: variables(texts.split(separator: " ").map(String.init))
    )
    #expect(
      way == (options.joinsCluster ? "join" : options.controlClient == nil ? "page" : "control")
    )
  }

  @Test func `a stalled reader loses the lines above the limit, and learns how many`() {
    let reader = Locked((isStalled: true, isCalled: false, size: 0, last: [UInt8]()))
    let queue = OutputQueue { bytes in
      reader.withLockNotifying { $0.isCalled = true }
      reader.wait { $0.isStalled ? nil : () }
      reader.withLockNotifying { ($0.size, $0.last) = ($0.size + bytes.count, bytes) }
    }
    let line = String(repeating: "x", count: OutputQueue.sizeLimit / 8)
    #expect(queue.append(line))
    // A thread that starts between two dropped lines would report them in two notices.
    reader.wait { $0.isCalled ? () : nil }
    #expect((0..<10).count { _ in queue.append(line) } == 7)
    reader.withLockNotifying { $0.isStalled = false }
    let last = reader.wait { $0.size > OutputQueue.sizeLimit ? $0.last : nil }
    #expect(last == Array("grapevine: lines dropped: 3\n".utf8))
  }

  @Test func `a client changes keys through the socket, except those of checks`() async throws {
    let path = "/tmp/grapevine-test-\(getpid()).sock"
    let node = try NodeTerminal(
      ["--bind=127.0.0.1:0", "--name=a", "--control=\(path)", "--check-timeout=1h"]
        + ["--check", "up=1", "true", "--check", "down=1", "echo why >&2; exit 3"]
    )
    try await node.line("set a up = 1")
    try await node.line("UNHEALTHY down: the command exited with status 3: why")
    let client = ControlClient(path: path, style: .pipe, timeout: .seconds(60))
    let value = Argument(bytes: UInt8.min ... .max)
    #expect(try client.run(.set(key: "k", value: value.bytes)) == 0)
    let keys = try client.get("/members?has=k", having: "members").list("members")[0].list("keys")
    #expect(keys.map(\.valueBytes) == [value.bytes, [UInt8(ascii: "1")]])
    #expect(throws: CommandError.self) { try client.run(.delete(key: "up")) }
    #expect(try client.run(.leave) == 0)
    #expect(throws: ControlClient.Unavailable.self) { try client.request("/status") }
    #expect(try await node.status() == 0)
  }

  @Test func `only misspelled variables get a warning, which has no value`() {
    let names: [Argument] = [
      "GRAPEVINE_KEYFILE=x", "GRAPVINE_KEY_FILE=x", "grapevine_key_file=x", "GRAPEVINE_KEY_FILE=x",
      "GRAPEVINE_EPOCH=1", "GRAPEVINE_SERVICE_HOST=x", "GRAPEVINE_PORT=x", "GRAPEVINE=x",
      "KUBERNETES_SERVICE_HOST=x",
    ]
    let expected = names.prefix(3).map {
      "ignored the unknown variable \($0.parts.name) (did you mean GRAPEVINE_KEY_FILE?)"
    }
    #expect(OptionVariables(variables: names).warnings == expected)
  }

  @Test(arguments: [
    "GRAPEVINE_KEY_FILE=", "GRAPEVINE_KEY_FILE=\r", "GRAPEVINE_KEY=", "GRAPEVINE_KEY=swordfish",
    "GRAPEVINE_KEYFILE=swordfish", "GRAPEVINE_KY_FILE=swordfish", "GRAPEVINE_SECRET=swordfish",
    "export GRAPEVINE_KEY_FILE=swordfish", "\u{FEFF}GRAPEVINE_KEY_FILE=swordfish",
    "GRAPEVINE_ENCRYPT=true", "GRAPEVINEKEY_FILE=swordfish", "GRAPEVINE_PASSWORD=swordfish",
  ])
  func `a slip in a key setting stops only a node that would run without keys`(text: String) throws
  {
    let variables = OptionVariables(variables: [Argument(text)])
    let errors = [
      #expect(throws: UsageError.self) { try NodeOptions(arguments: [], variables: variables) },
      #expect(throws: UsageError.self) { try CommandOptions([], of: .lead, variables: variables) },
    ]
    #expect(errors.allSatisfy { $0?.description.contains("swordfish") == false })
    #expect(try NodeOptions(arguments: ["--key-file=k"], variables: variables).keyFile == "k")
    #expect(try !CommandOptions(["--control=c"], of: .members, variables: variables).joinsCluster)
  }

  @Test(arguments: [
    ("LABEL=prod  # as on web-2", "a comment"), ("NAME=\"web\"", "quotes"), ("NAME=${ID}", "a $"),
    ("CHECK=web=$HOSTNAME:80 true", "a $"), ("SET=a=1 b=$(hostname)", "a $"),
    ("CHECK=web=1 test -e $HOME # or not", nil), ("ON=t echo $GRAPEVINE_SENDER", nil),
    ("SET=color=#fff price=5$ hash=$2y$10$Ab \"tag=a #1\"", nil), ("NAME=web#1", nil),
  ])
  func `a value that was written for a shell gets a warning`(text: String, slip: String?) {
    let starts = slip.map { ["GRAPEVINE_\(text.prefix { $0 != "=" }) has \($0)"] } ?? []
    #expect(variables([text]).warnings.elementsEqual(starts) { $0.hasPrefix($1) })
  }

  @Test(arguments: [
    ("--bind=:7001 --join=a --join=b:9", "a:7000 b:9 a:7001"), ("--bind=:7001 --join=a", "a:7000"),
    ("--bind=:7000 --join=a --join=b", "a:7000 b:7000"), ("--join=a --join=b", "a:7000 b:7000"),
  ])
  func `a candidate also tries its own port on several hosts`(line: String, seeds: String) throws {
    let options = try CommandOptions(
      line.split(separator: " ").map { Argument(String($0)) },
      of: .lead
    )
    #expect(options.node.joinAddresses.joined(separator: " ") == seeds)
  }

  @Test(arguments: [
    (NodeTerminal.Reader.log, "", false), (.log, "--json", true), (.toTheEnd, "", true),
    (.log, "--json --hide-values", false), (.toTheEnd, "--hide-values", false),
  ])
  func `values and answers go to a terminal or to JSON, but not to a log`(
    reader: NodeTerminal.Reader,
    options: String,
    areShown: Bool
  ) async throws {
    let other = try NodeTerminal("--bind=127.0.0.1:0", "--name=b", "--set=dsn=secret-1")
    let node = try NodeTerminal(
      ["--bind=127.0.0.1:0", "--name=a", "--join=\(try await other.address())"]
        + [
          "--on", "token", "echo secret-2", "--check", "up=secret-3", "true", "--check-timeout=1h",
        ]
        + options.split(separator: " ").map(String.init),
      reader: reader
    )
    node.type("set own secret-4")
    try await other.line("set a own")
    other.type("ask token please")
    try await other.line("set a up")
    let secrets = areShown ? (1...4).map { "secret-\($0)" } : []
    for text in ["dsn", "handled"] + secrets { try await node.line(containing: text) }
    #expect(
      (1...4).allSatisfy { node.output.contains("secret-\($0)") == areShown },
      "\(node.output)"
    )
  }

  @Test(arguments: [(3, "+--+---++-+++", "++++++------+"), (3, "-+++", "---+"), (1, "+-+", "+-+")])
  func `a check rises and falls after several runs`(count: Int, runs: String, health: String) {
    var results = KeyCheck.Results(runCount: count)
    for (run, expected) in zip(runs, health) {
      results.record(hasPassed: run == "+")
      #expect(results.isHealthy == (expected == "+"))
    }
  }

  @Test func `errors don't repeat a huge word`() throws {
    let word = String(repeating: "x", count: 100_000)
    let node = try Node(Node.Configuration(bind: "127.0.0.1:0"))
    defer { node.close() }
    let errors: [(any Error)?] = [
      #expect(throws: UsageError.self) { try Request(instruction: "set \(word)".utf8) },
      #expect(throws: NodeError.self) { try node.set(word, "value") },
      #expect(throws: NodeError.self) { try node.broadcast(word, "text") },
    ]
    for error in errors { #expect(try "\(#require(error))".count < 1_000) }
  }

  @Test func `durations in messages are rounded`() {
    let durations: [Duration] = [.seconds(5.582_321), .seconds(10), .milliseconds(250)]
    #expect(durations.map(\.readable) == ["5.6 s", "10 s", "250 ms"])
  }
}
