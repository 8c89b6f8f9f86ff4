import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import Testing

@testable import GrapevineCommand

/// Tests `grapevine node` with real processes that are sent input, killed and restarted.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct NodeLoopbackTests {
  private func first(_ options: [String] = []) async throws -> (NodeTerminal, String) {
    let node = try NodeTerminal(["--bind=127.0.0.1:0", "--name=web-1", "--set=role=web"] + options)
    return (node, try await node.address())
  }

  private func second(
    joining address: String,
    bind: String = "127.0.0.1:0",
    input: NodeTerminal.Input = .typed,
    options: [String] = []
  ) async throws -> NodeTerminal {
    let node = try NodeTerminal(
      ["--bind", bind, "--name", "web-2", "--join", address] + options,
      input: input
    )
    try await node.line("connected through web-1")
    return node
  }

  @Test func `commands typed at one node take effect at both nodes`() async throws {
    let (one, address) = try await first()
    let two = try await second(joining: address)
    try await two.line("set web-1 role = web")
    try await one.line("joined web-2 at 127.0.0.1:")
    one.type("set greeting hello  you")
    try await two.line("set web-1 greeting = hello you")
    #expect(two.output.contains("greeting = hello  you"), "\(two.transcript)")
    one.type("delete role")
    try await one.line("deleted web-1 role")
    try await two.line("deleted web-1 role")
    two.type("show web-1")
    try await two.line("show web-1 at \(address), live, viewer, version 3")
    try await two.line("greeting hello you 2")
    two.type("show web-1 greeting")
    try await two.line("show web-1 greeting = hello you")
    two.type("members")
    try await two.line("members 2 known, 2 live")
    try await two.line("NAME ADDRESS STATE SHARDING AGE RTT LAG RELEASE LOCKS KEYS")
    let row = try await two.line("web-1 \(address) live viewer ")
    #expect(row.hasSuffix(" - greeting=hello you"))
    #expect(try await two.line("web-2 127.0.0.1:").hasSuffix(" self 0 \(Release.version) -"))
    two.type("metrics")
    try await two.line("COUNTER VALUE")
    try await two.line("packetsIn ")
    two.type("leave")
    try await two.line("gone acknowledged by 1 of 1 notified members")
    try await one.line("left web-2")
    #expect(try await two.status() == 0)
    one.signal(SIGTERM)
    try await one.line("stopping on SIGTERM")
    try await one.line("gone no other member was live")
    #expect(try await one.status() == 0)
    #expect(one.errors.isEmpty && two.errors.isEmpty)
  }

  @Test(arguments: [false, true])
  func `a crash is reported as a process exit only with fast detection`(isFast: Bool) async throws {
    // With an interval of 2 s, only a silence of over ten seconds gets a member declared down.
    let options = isFast ? ["--interval=2s"] : ["--interval=50ms", "--no-fast-detection"]
    let (one, address) = try await first(options + ["--status-page=off"])
    let two = try await second(joining: address, options: [options[0]])
    if isFast { try await one.waitForLivenessConnection() }
    two.signal(SIGKILL)
    let down = try await one.line("DOWN web-2")
    #expect(down.hasSuffix(", its process has ended") == isFast)
  }

  @Test func `a killed node is reported as down, and its next instance as restarted`() async throws
  {
    let options = ["--interval=50ms"]
    let (one, address) = try await first(options)
    // No other test takes the port of this address while it is free.
    let two = try await second(joining: address, bind: "127.0.0.22:17946", options: options)
    try await one.line("joined web-2 at 127.0.0.22:17946")
    two.type("set life first")
    try await one.line("set web-2 life = first")
    two.signal(SIGKILL)
    #expect(try await two.status() == 256 + SIGKILL)
    try await one.line("DOWN web-2, ")
    // A stall may have caused that line, so the member can still be live.
    while !one.lines.contains("members 2 known, 1 live") {
      one.type("members")
      try await Task.sleep(for: .milliseconds(50))
    }

    try await one.line("web-2 127.0.0.22:17946 down viewer ")

    let next = try await second(joining: address, bind: "127.0.0.22:17946", options: options)
    try await one.line("restarted web-2 at 127.0.0.22:17946, a new instance")
    try await next.line("set web-1 role = web")
    // The first node restarts without --join, and its former peer reconnects to it.
    one.signal(SIGKILL)
    try await next.line("DOWN web-1")
    let again = try NodeTerminal(["--bind=\(address)", "--name=web-1"] + options)
    try await next.line("restarted web-1 at \(address)")
    try await again.line("joined web-2")
  }

  @Test func `an invalid command prints an error with a hint, and the node keeps running`()
    async throws
  {
    let (one, _) = try await first()
    one.type("mebers")
    try await one.line("error there is no command “mebers” (did you mean members?): the commands")
    one.type("show web-l")
    try await one.line("error there is no member “web-l” (did you mean web-1?)")
    one.type("show web-1 rule")
    try await one.line("error “web-1” has no key “rule” (did you mean role?)")
    one.type("delete rule")
    try await one.line("error this node has no key “rule”")
    one.type("set \(String(repeating: "k", count: 2_000)) x")
    try await one.line("error “kkk")
    one.type([UInt8](repeating: UInt8(ascii: "x"), count: InputLines.limit + 1))
    one.type("")
    try await one.line("error the line was ignored: it has more than 4194304 bytes")
    one.type("help")
    try await one.line("set KEY VALUE")
    one.type("exit")
    #expect(try await one.status() == 0)
  }
}

// MARK: Shutdown
extension NodeLoopbackTests {
  @Test(arguments: [SIGINT, SIGTERM, SIGHUP])
  func `a signal makes the node leave, and a second one makes it exit immediately`(signal: CInt)
    async throws
  {
    let one = try NodeTerminal("--bind=127.0.0.1:0", "--name=web-1")
    let two = try await second(joining: one.address())
    try await one.line("joined web-2")
    // The stopped peer can't acknowledge, so the leave is still pending at the second signal.
    two.stop()
    one.signal(signal)
    try await one.line("stopping on \(StopSignals.name(signal))")
    // Neither SIGHUP nor an immediate repetition is a second request.
    try await Task.sleep(for: .milliseconds(250))
    for number in [SIGHUP, SIGTERM] { one.signal(number) }
    #expect(try await one.status() == 128 + SIGTERM, "\(one.transcript)")
    #expect(!one.output.contains("gone"))
  }

  @Test(arguments: [NodeTerminal.Input.empty, .closed])
  func `without standard input, a node keeps running and doesn't spin`(
    input: NodeTerminal.Input
  ) async throws {
    let (one, address) = try await first()
    let two = try await second(joining: address, input: input)
    try await one.line("joined web-2")
    // If standard input was closed, a socket must not get descriptor 0.
    #expect(two.firstFile == "/dev/null")
    let before = two.processorTime
    try await Task.sleep(for: .seconds(1))
    #expect(two.processorTime - before < .milliseconds(300))
    one.type("set after that")
    try await two.line("set web-1 after = that")
    two.signal(SIGINT)
    #expect(try await two.status() == 0)
    try await one.line("left web-2")
  }

  @Test func `a node leaves when the reader of its output closes the pipe`() async throws {
    let (one, address) = try await first()
    let two = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--name=web-2",
      "--join=\(address)",
      reader: .firstLine
    )
    #expect(try await two.status() == 0, "\(two.transcript)")
    #expect(two.errors.isEmpty)
    #expect(!one.lines.contains { $0.hasPrefix("DOWN") })
  }

  @Test func `a node can leave while its output is blocked`() async throws {
    let one = try NodeTerminal("--bind=127.0.0.1:0", reader: .nobody)
    one.type(String(repeating: "help\n", count: 1_000))
    // The pipe has room for 64 KiB, and the output is ten times that.
    while one.unreadSize < 40_000 { try await Task.sleep(for: .milliseconds(10)) }
    one.signal(SIGTERM)
    #expect(try await one.status() == 0)
  }
}

/// Returns the node whose process exits first.
private func firstToEnd(_ one: NodeTerminal, _ other: NodeTerminal) async throws -> NodeTerminal {
  while true {
    if one.hasEnded { return one }
    if other.hasEnded { return other }
    try await Task.sleep(for: .milliseconds(10))
  }
}

// MARK: Startup
extension NodeLoopbackTests {
  @Test func `a node exits with advice if its port is in use`() async throws {
    let (one, address) = try await first()
    let two = try NodeTerminal("--bind", address)
    #expect(try await two.status() == 1)
    #expect(one.errors.isEmpty)
    #expect(two.errors.contains("\(address)"), "\(two.errors)")
    #expect(two.errors.contains("another process uses that port: --bind :0"), "\(two.errors)")
  }

  @Test func `invalid arguments exit with status 2 before the node starts`() async throws {
    for (argument, answer) in [
      ("--bnd=:1", "did you mean --bind?"), ("--set=grapevine:x=1", "--set"),
    ] {
      let node = try NodeTerminal(argument)
      #expect(try await node.status() == 2, "\(node.transcript)")
      #expect(node.errors.contains(answer), "\(node.errors)")
      #expect(node.output.isEmpty)
    }
  }

  @Test func `a node that starts before its seed waits for it`() async throws {
    let two = try NodeTerminal(
      "--bind=127.0.0.25:17947",
      "--join=127.0.0.25:17946"
    )
    try await two.line("waiting 127.0.0.25:17946: \(JoinFailure.refused); retrying for 5min")
    let one = try NodeTerminal("--bind=127.0.0.25:17946", "--name=late")
    try await two.line("connected through late")
    two.type("leave")
    try await one.line("left \(ProcessIdentity.hostName)-17947")
  }

  @Test func `a signal stops a node cleanly while it is waiting to join`() async throws {
    let two = try NodeTerminal("--bind=127.0.0.26:17947", "--join=127.0.0.26:17946")
    try await two.line("waiting")
    two.signal(SIGTERM)
    #expect(try await two.status() == 0)
    #expect(two.errors.isEmpty)
  }

  @Test func `in a name conflict, one node keeps running and the other exits with the reason`()
    async throws
  {
    let (one, address) = try await first()
    let two = try await second(joining: address)
    let other = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--name=web-1",
      "--join=\(try await two.address())"
    )
    let loser = try await firstToEnd(one, other)
    #expect(try await loser.status() == 1)
    #expect(loser.errors.contains("has this node's name"), "\(loser.transcript)")
    let winner = loser === one ? other : one
    winner.type("set still here")
    try await two.line("set web-1 still = here")
  }

  @Test(.ipv6) func `--state=participant makes a node start as a participant`() async throws {
    let node = try NodeTerminal("--bind=[::1]:0", "--name=own er", "--state=participant")
    try await node.line("started \"own er\" at [::1]:")
    node.type("show \"own er\"")
    try await node.line("show \"own er\" at [::1]:")
    #expect(node.lines.contains { $0.contains("live, participant, version") }, "\(node.transcript)")
  }
}

/// Tests of the timeouts of `grapevine node`, which a busy machine can disturb.
@Suite(.amongFew, .serialized, .timeLimit(.minutes(5))) struct NodeTimeoutTests {
  @Test(.slow) func `a node leaves even if no member acknowledges`() async throws {
    let one = try NodeTerminal("--bind=127.0.0.1:0", "--interval=50ms")
    let address = try await one.address()
    let two = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--name=web-2",
      "--interval=50ms",
      "--join",
      address
    )
    try await two.line("connected through")
    try await one.line("joined web-2")
    two.stop()
    one.type("leave")
    try await one.line("gone acknowledged by 0 of 1 notified members")
    #expect(try await one.status() == 0)
  }

  @Test(.slow) func `a node that can't join exits with the reason for each address`() async throws {
    let node = try NodeTerminal(
      "--bind=127.0.0.23:17946",
      "--join=127.0.0.24",
      "--join=127.0.0.24:17947",
      "--join-timeout=700ms"
    )
    try await node.line("waiting 127.0.0.24")
    #expect(try await node.status() == 1)
    #expect(
      node.errors.contains("grapevine: no node could be joined within 700ms:"),
      "\(node.errors)"
    )
    #expect(node.errors.contains("\n  127.0.0.24 (127.0.0.24:17946): \(JoinFailure.refused)"))
    #expect(node.errors.contains("\n  127.0.0.24:17947: \(JoinFailure.refused)"))
  }

  @Test(.slow) func `the first node can use the same --join addresses as the others`() async throws
  {
    let addresses = ["--join=127.0.0.27:17946", "--join=127.0.0.27:17947"]
    let one = try NodeTerminal(
      ["--bind=127.0.0.27:17946", "--join-timeout=700ms"] + addresses
    )
    try await one.line(
      "alone no other node answers at the --join addresses; "
        + "127.0.0.27:17947: \(JoinFailure.refused)"
    )
    let two = try NodeTerminal(["--bind=127.0.0.27:17947"] + addresses)
    try await two.line("connected through \(ProcessIdentity.hostName)-17946")
  }

  @Test(.slow) func `a node waits beyond its join timeout for a leaving process with its name`()
    async throws
  {
    var configuration = Node.Configuration(name: "web", bind: "127.0.0.28:17946")
    configuration.logSink = nil
    let old = try Node(configuration)
    defer { old.close() }
    try old.announceLeaving()
    let addresses = ["--join=127.0.0.28:17946", "--join=127.0.0.28:17947"]
    let new = try NodeTerminal(
      ["--bind=127.0.0.28:17947", "--name=web", "--join-timeout=2s"] + addresses
    )
    try await new.line("waiting a process with this name is still leaving")
    old.close()
    try await new.line("alone no other node answers at the --join addresses")
  }
}
