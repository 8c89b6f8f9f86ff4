import TestSupport
import Testing

@testable import GrapevineCommandLine

/// Tests of `node` with scripted input, and with shell commands that handle topics.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct ScriptedNodeTests {
  @Test func `a script can have comments and CR line ends`() async throws {
    let node = try NodeTerminal("--bind=127.0.0.1:0", "--name=a", "--fail-on-error")
    node.type("# keys\rset one #1\r  # more\r\nset two 2\rshow a # all\rleave # now")
    #expect(try await node.status() == 0)
    try await node.line("gone")
    #expect(node.lines.filter { $0.hasPrefix("set ") } == ["set a one = #1", "set a two = 2"])
  }

  @Test(arguments: [false, true])
  func `a failed command stops the node only with --fail-on-error`(fails: Bool) async throws {
    let node = try NodeTerminal(["--bind=127.0.0.1:0"] + (fails ? ["--fail-on-error"] : []))
    node.type("delete none\nset later 1\nleave")
    #expect(try await node.status() == (fails ? 1 : 0))
    try await node.line("gone")
    #expect(node.output.contains("later") != fails)
  }

  @Test func `--join accepts a URL, and a name conflict is reported once`() async throws {
    let holder = try NodeTerminal("--bind=127.0.0.1:0", "--name=a")
    let url = "http://\(try await holder.address())/"
    #expect(try await NodeTerminal("--bind=127.0.0.1:0", "--name=a", "--join", url).status() == 1)
    try await holder.line("CONFLICT")
    holder.type("leave")
    try await holder.line("gone")
    #expect(holder.lines.count { $0.hasPrefix("CONFLICT") } == 1)
  }

  @Test func `an --on command gets the payload as input, and its output is the answer`()
    async throws
  {
    let node = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--name=a",
      "--trust-network",
      "--on",
      "echo",
      #"printf '%s ' "$GRAPEVINE_KIND" "$GRAPEVINE_SENDER"; cat"#
    )
    try await node.line("WARNING anyone who reaches")
    node.type("broadcast echo $(exit 3); `x`")
    try await node.line("handled echo: message of a, output message a $(exit 3); `x`")
    node.type(#"ask echo "\x00\xff""#)
    try await node.line(#"answer a echo: "question a \u{0}\xff""#)
  }

  @Test func `a leaving node handles its queued messages, and counts those it had no time for`()
    async throws
  {
    let node = try NodeTerminal("--bind=127.0.0.1:0", "--on", "quick", "sleep 0.2; cat")
    node.type("broadcast quick one\nbroadcast quick two\nleave")
    #expect(try await node.status() == 0)
    try await node.line("gone")
    #expect(node.lines.count { $0.hasPrefix("handled quick") } == 2)

    let slow = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--on-timeout=500ms",
      "--on",
      "slow",
      "sleep 60"
    )
    slow.type(String(repeating: "broadcast slow x\n", count: 100) + "leave")
    let missed = try await slow.line("missed slow: messages: ").split(separator: " ").last
    #expect(missed == "\(100 - slow.lines.count { $0.hasPrefix("failed slow") })")
  }

  @Test(arguments: [
    ("exit 3", "1h", "exited with status 3"), ("yes", "1h", "printed more than 1"),
    ("trap '' TERM; sleep 600", "10ms", "stopped after 10ms"),
  ])
  func `the asker learns why an --on command failed`(command: String, limit: String, reason: String)
    async throws
  {
    let node = try NodeTerminal("--bind=127.0.0.1:0", "--on-timeout", limit, "--on", "t", command)
    node.type("ask t x")
    try await node.line("asked t: answered by 0 of 1")
    try await node.line(containing: "failed to answer: the command ")
    #expect(node.lines.count { $0.contains(reason) } == 2, "\(node.transcript)")
  }
}
