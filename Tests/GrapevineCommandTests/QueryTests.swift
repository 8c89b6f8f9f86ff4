import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

/// Tests of what the `grapevine` command prints about real nodes.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct QueryTests {
  private func makeNode(
    _ name: String = "web-1",
    bind: String = "127.0.0.1:0",
    page: Node.StatusPage = .local,
    interval: Duration = .seconds(30)
  ) throws -> Node {
    var configuration = NodeOptions(
      bind: bind,
      explicitName: name,
      statusPage: page
    ).configuration
    configuration.logSink = nil
    configuration.statusPage.timeout = .seconds(600)
    // With a long interval, a stall is no problem to report, and costs no member or lock.
    configuration.gossip.interval = interval
    configuration.gossip.streamTimeout = .seconds(600)
    configuration.tunnelLimits.preambleTimeout = .seconds(600)
    configuration.gossip.lockGrace = .milliseconds(25)
    return try Node(configuration)
  }

  private func bytes(_ kind: Subcommand, _ words: [String], isTerminal: Bool) async throws
    -> [UInt8]
  {
    let options = try CommandOptions(["--timeout=2min"] + words.map { Argument($0) }, of: kind)
    let query = try Query(kind, options)
    return try await BlockingThread.run {
      var bytes: [UInt8] = []
      var output = QueryOutput(isTerminal: isTerminal, write: { bytes += $0 }, waitForNextPoll: {})
      output.warn = { bytes += "warning: \($0)\n".utf8 }
      _ = try query.run(to: output)
      return bytes
    }
  }

  /// Returns the terminal output or the error of a query, with runs of spaces collapsed.
  private func ask(_ kind: Subcommand, _ node: Node, _ words: String...) async -> String {
    do {
      let bytes = try await bytes(kind, ["\(node.address)"] + words, isTerminal: true)
      return String(decoding: bytes, as: UTF8.self).split(separator: " ").joined(separator: " ")
    } catch {
      return "\(error)"
    }
  }

  /// Reads the feed until a change has a field with this value.
  private func read(_ feed: inout ChangeFeed, until field: String, is value: String) async throws
    -> [JSON]
  {
    var changes: [JSON] = []
    while !changes.contains(where: { $0.string(field) == value }) {
      try await Task.sleep(for: .milliseconds(10))
      (changes, feed) = try await BlockingThread.run { [changes, feed] in
        var feed = feed
        return (try changes + feed.next(), feed)
      }
    }
    return changes
  }

  @Test func `members, status and get show what the node knows`() async throws {
    let node = try makeNode()
    defer { node.close() }
    try node.set("role", "web")
    let members = await ask(.members, node)
    #expect(members.contains("\nweb-1 \(node.address) live viewer "))
    #expect(members.hasSuffix(" self 0 \(Release.version) - role=web\n"))
    #expect(!members.contains("ROLE"))
    #expect(await ask(.doctor, node) == "all is well; 1 of 1 members answered\n")
    let health = CommandHealth("check", "db", cure: "mend it", on: node)
    health.show("a\u{1b}b")
    #expect(await ask(.doctor, node).hasPrefix(#"web-1: check db: a\u{1b}b; mend it"#))
    health.show(nil)
    #expect(await ask(.status, node).contains("\nmembers 1 live (0 suspected, 0 leaving), 0 down"))
    #expect(await ask(.get, node, "web-1").contains("\nKEY VALUE VERSION\nrole web "))
    #expect(await ask(.get, node, "web-1", "role") == "web\n")
    #expect(await ask(.get, node, "web-2").contains("no member “web-2” (did you mean web-1?)"))
    #expect(await ask(.get, node, "web-1", "address").hasSuffix("the keys are role"))
  }

  @Test func `members are filtered by state and key, and sorted in natural order`() async throws {
    let nodes = try ["worker-10", "worker-2", "東京"].map { try makeNode($0) }
    defer { for node in nodes { node.close() } }
    for number in 1...9 { try nodes[0].set("key-\(number)", "a=\(number)") }
    try nodes[1].set("key-9", "b")
    for node in nodes.dropFirst() { try await node.join(["\(nodes[0].address)"]) }
    try await nodes[1].waitForReplication(timeout: .seconds(120))
    try await nodes[2].leave()
    func names(_ words: String...) async throws -> [String] {
      let text = try await bytes(.members, ["\(nodes[0].address)/"] + words, isTerminal: true)
      return String(decoding: text, as: UTF8.self).split(separator: "\n").dropFirst()
        .map { String($0.prefix { $0 != "." }.dropLast("127".count)) }
    }
    #expect(try await names() == ["worker-2    ", "worker-10   ", "東京        "])
    #expect(try await names("--state=down,left") == ["東京   "])
    #expect(try await names("--key=key-9").count == 2)
    #expect(try await names("--key=key-9=a=9", "--key=key-1", "--state=live") == ["worker-10   "])
    #expect(try await names("--key=key-9=b", "--key=key-1").isEmpty)
  }

  @Test func `get warns if the member is down`() async throws {
    let node = try makeNode(interval: .milliseconds(50))
    let other = try makeNode("web-3", interval: .milliseconds(50))
    defer { node.close() }
    try other.set("http", [0xFF] as [UInt8])
    try await other.join(["\(node.address)"])
    try await eventually("the value has arrived") { node.value(of: "http", member: "web-3") != nil }
    other.close()
    while node.member(named: "web-3")?.isDown != true {
      try await Task.sleep(for: .milliseconds(20))
    }
    let lines = await ask(.get, node, "web-3", "http", "--json").split(separator: "\n")
    #expect(lines[0] == "warning: web-3 is down, so this value may be out of date")
    let json = try JSON(text: String(lines[1]))
    #expect(
      ["state", "member", "event", "hex", "base64"].map(json.string) == [
        "down", "web-3", "show", "ff", "/w==",
      ]
    )
    #expect(json.string("timestamp")?.hasSuffix("Z") == true)
  }

  @Test func `locks, leaders and topics are shown as text`() async throws {
    let text = "a\u{1b}[2J"
    let node = try makeNode()
    defer { node.close() }
    #expect(await ask(.locks, node) == "no lock rings and no elections\n")
    let keys = (1...21).map { "\(text)\($0)" }
    let work: @Sendable (OwnershipLock) async throws -> Void = { _ in
      try await Task.sleep(for: .seconds(600))
    }
    let tasks = [
      Task { try await node.lead(text, work) },
      Task { try await node.withLocks(prefix: "shards") { try await $0.serve(keys, work) } },
    ]
    defer { for task in tasks { task.cancel() } }
    let word = ByteText.word(text)
    while await !ask(.members, node).contains(" leads \(word), 21") {
      try await Task.sleep(for: .milliseconds(50))
    }
    let locks = await ask(.locks, node)
    #expect(locks.hasPrefix("ELECTION LEADER SINCE CANDIDATES\n\(word) web-1 "))
    #expect(
      locks.contains(
        "ring shards: 21 held, 0 moving, 0 unheld\nMEMBER STATE KEYS\nweb-1 ready 21\n--ring"
      )
    )
    #expect(
      await ask(.locks, node, "--ring=shards").contains("\n\(ByteText.word(keys[20])) held web-1 ")
    )
    #expect(await ask(.locks, node, "--ring=shard").contains("did you mean shards?"))
    try node.broadcast(text, "")
    #expect(await ask(.topics, node).contains("\n\(word) - 1 "))
  }

  @Test func `a script gets a value's exact bytes, even with unusual member and key names`()
    async throws
  {
    let node = try makeNode("../a b+é")
    defer { node.close() }
    let value = (0..<50_000).map { UInt8(truncatingIfNeeded: $0) }
    try node.set("--k&=%", value)
    let words = [":\(node.address.port)", "--", "../a b+é", "--k&=%"]
    #expect(try await bytes(.get, words, isTerminal: false) == value)
  }

  @Test func `control characters in names, keys and values never reach a terminal`() async throws {
    let text = "a\u{1b}[2J\u{9b}\u{7f}\r\u{202e}\u{e0001}z"
    let node = try makeNode(text)
    defer { node.close() }
    try node.set(text, text)
    let json = await ask(.get, node, text, text, "--json")
    #expect(try JSON(text: json).string("value") == text)
    let answers = await [
      json, ask(.members, node), ask(.status, node), ask(.get, node, text), ask(.get, node, "b"),
      ask(.get, node, text, text), ask(.get, node, text, "b"),
      AnswerText.change(["kind": "keySet", "member": text, "key": text, "value": text]),
    ]
    for answer in answers {
      #expect(answer.contains("[2J"))
      #expect(answer.unicodeScalars.allSatisfy { $0 == "\n" || $0.isPrintable })
    }
  }

  @Test func `a disabled status page and a stopped node give different errors`() async throws {
    // No other test takes a port of this address while it is free.
    let node = try makeNode(bind: "127.0.24.1:7000", page: .off)
    #expect(await ask(.status, node).contains("status page is off"))
    node.close()
    // A process that another test is starting can hold the socket for a moment.
    while await !ask(.status, node).hasPrefix("nothing listens at 127.0.24.1:7000") {
      try await Task.sleep(for: .milliseconds(10))
    }
  }

  @Test func `a query fails if the response is too slow or too large`() async throws {
    let node = try makeNode()
    defer { node.close() }
    let listener = try StreamListener(bind: node.address.with(port: 0))
    defer { withExtendedLifetime(listener) {} }
    let hasty = try PageClient("\(listener.boundEndpoint)", timeout: .milliseconds(10))
    var modest = try PageClient("\(node.address)", timeout: .seconds(120))
    modest.sizeLimit = 10
    for (client, reason) in [(hasty, "did not answer within 10ms"), (modest, "more than 10 B")] {
      let error = await #expect(throws: CommandError.self) {
        try await BlockingThread.run { try client.get("/status", having: "name") }
      }
      #expect(error?.description.contains(reason) == true)
    }
  }

  @Test func `watch says when it missed changes, and when the node restarted`() async throws {
    let place = "127.0.24.2:7000"
    var node = try makeNode(bind: place)
    defer { node.close() }
    let client = try PageClient(place, timeout: .seconds(120))
    var (feed, slow) = (ChangeFeed(page: client), ChangeFeed(page: client))
    _ = try await read(&feed, until: "kind", is: "watching")
    _ = try await read(&slow, until: "kind", is: "watching")
    for number in 1...600 { try node.set("key-\(number)", "a") }
    _ = try await read(&feed, until: "key", is: "key-600")
    let late = try await read(&slow, until: "key", is: "key-600")
    #expect(late[0].count("count") == 600 - late.count { $0.string("kind") == "keySet" })
    node.close()
    #expect(try await read(&feed, until: "kind", is: "unreachable").count == 1)
    node = try makeNode(bind: place)
    try node.set("role", "web")
    let lines = try await read(&feed, until: "key", is: "role").map(AnswerText.change)
    #expect(lines.first?.contains("Z  restarted ") == true)
    #expect(lines.last?.hasSuffix("Z  set          web-1  role = web") == true)
  }
}
