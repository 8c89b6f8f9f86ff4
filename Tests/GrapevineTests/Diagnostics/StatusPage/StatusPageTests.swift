import TestSupport
import Grapevine
import GrapevineTransport
import Testing

#if Encryption
  import GrapevineEncryption
#endif

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct StatusPageTests {
  private func makePage(
    _ name: String = "a",
    _ page: Node.StatusPage = .local,
    _ adjust: (inout Node.Configuration) -> Void = { _ in }
  ) throws -> Node {
    try makeNode(name) {
      $0.statusPage = page
      keepConnections(&$0)
      adjust(&$0)
    }
  }

  @Test func `The port doesn't serve HTTP by default`() async throws {
    #expect(try await makeNode().get("/").code == nil)
  }

  @Test(arguments: [Node.Transport.datagramsAndStreams, .streams])
  func `Every path is served on the gossip port`(transport: Node.Transport) async throws {
    let nodes = try ["a", "b/é ?"].map { try makePage($0) { $0.transport = transport } }
    let (a, b) = (nodes[0], nodes[1])
    try b.update([.set("role", to: "web"), .set(key: "k &=", value: [0xFF, 1])])
    try await b.join([a.address.description])
    try await a.get("/members", until: #""keyCount":2,"keys":[{"key":"role","value":"web""#)
    try await a.get("/status", until: #""members":{"live":2,"suspected":0,"#)
    #expect(try await a.get("/members/b%2F%C3%A9%20%3F?key=k+%26%3D").has(#""hex":"ff01"}]}"#))
    #expect(try await a.get("/members/?name=a").has(#""self":true,"state":"live""#))
    #expect(try await a.get("/metrics").has("version=0.0.4", "grapevine_members{"))
    for word in ["false", "0", "False", "1"] {
      #expect(
        try await a.get("/metrics?peers=\(word)").has("grapevine_peer_version") == (word == "1")
      )
    }
    #expect(try await a.get("/metrics?peers=few").code == 400)
    #expect(try await a.get("/members?state=dead").code == 400)
    #expect(try await a.get("/").has("text/html", "default-src 'none'", "page.js"))
    for path in ["/page.css", "/live", "/ready", "/ready/", "/metrics/", "/locks/", "/topics"] {
      #expect(try await a.get(path).code == 200)
    }
    for path in ["/nothing", "/members/c", "/members/a?key=x"] {
      #expect(try await a.get(path).code == 404)
    }
    while a.metrics.peers.first?.roundTrip == nil { _ = try await a.get("/members") }
  }

  @Test func `Keys and values are escaped, and truncated at character boundaries`() async throws {
    let node = try makePage("<b>")
    try node.set("\"\\", "\u{1b}</script>")
    try node.set("long", "x" + String(repeating: "é", count: 40))
    let answer = try await node.get("/members")
    #expect(answer.has(#""key":"\"\\","value":"\u001b\u003c/script\u003e""#, "nosniff"))
    #expect(answer.has(#"é","size":81,"version":2,"truncated":true"#) && !answer.has("<"))
    #expect(answer.has(#""key":"long","preview":"xé"#))
  }

  @Test(.slow) func `The change log has whole values on request, as far as they fit`() async throws
  {
    let node = try makePage { $0.gossip.valueSizeLimit = 1 << 20 }
    let (short, long) = (String(repeating: "x", count: 300), String(repeating: "y", count: 1 << 20))
    try node.set("short", short)
    #expect(try await node.get("/changes").has(#""key":"short","preview":"#))
    #expect(try await node.get("/changes?whole=true").has(#""value":"\#(short)""#))
    for key in 0..<4 { try node.set("\(key)", long) }
    let stream = RawStream(to: node.address)
    stream.sendAll(Array("GET /changes?whole=true HTTP/1.1\nHost: localhost\n\n".utf8))
    let bytes = try #require(stream.readToEnd(within: .seconds(60)))
    #expect(3 << 20..<4 << 20 ~= bytes.count)
  }

  @Test func `The member list counts all of a member's keys but shows only the first few`()
    async throws
  {
    let node = try makePage()
    try node.update((0..<200).map { .set("k\($0)", to: "") })
    try node.announceLeaving()
    let answer = try await node.get("/members")
    #expect(answer.has(#""keyCount":200,"#, #""k3""#) && !answer.has(#""k4""#))
  }

  @Test func `The change log keeps a crash however often a key changes`() async throws {
    let (a, b) = try (makePage(), makeNode("b"))
    try await b.join([a.address.description])
    try await a.waitForSize(2)
    while a.metrics.peers.first?.roundTrip == nil { _ = try await a.get("/members") }
    try await crash(b, seenBy: [a])
    let answer = try await a.get("/changes", until: #""kind":"down","member":"b""#)
    #expect(answer.has(#""kind":"joined""#, #""kind":"suspected","member":"b""#))
    #expect(try await a.get("/members/b").has(#""roundTripMilliseconds":null"#))
    for number in 0..<512 { try a.set("k", number) }
    try a.delete("k")
    let stream = RawStream(to: a.address)
    stream.sendAll(Array("GET /changes HTTP/1.1\nHost: localhost\n\n".utf8))
    let bytes = try #require(stream.readToEnd(within: .seconds(60)))
    let later = PageAnswer(text: String(decoding: bytes, as: UTF8.self))
    #expect(later.has(#""missed":1,"#, #""kind":"down""#, #""kind":"keyDeleted","member":"a""#))
    #expect(try await a.get("/changes?after=\(Int.max)").has(#""missed":0,"changes":[]"#))
  }

  @Test func `A node is ready when the program's condition holds, until it starts leaving`()
    async throws
  {
    let node = try makePage { $0.isReady = { $0.text(of: "warm", member: "a") != nil } }
    #expect(try await node.get("/ready").code == 503)
    try node.set("warm", "")
    #expect(try await node.get("/ready").code == 200)
    try node.announceLeaving()
    #expect(try await node.get("/ready").body == "not ready: the node is about to leave\n")
    #expect(try await node.get("/live").code == 200)
  }

  @Test func `Other sites can't read the page through a browser`() async throws {
    let (local, open) = try (
      makePage(), makePage("b", .network) { $0.statusPage.hosts = ["b.lan"] }
    )
    let cases: [([String], local: Int, network: Int)] = [
      (["host:LOCALHOST:1"], 200, 200), (["Host: [::1]:7000"], 200, 200), ([], 400, 400),
      (["Host: 10.0.0.1:7000"], 403, 200), (["Host: B.lan:7000"], 403, 200),
      (["Host: localhost.example"], 403, 403), (["Host: 127.0.0.1.example"], 403, 403),
      (["Host: x.example", "Host: localhost"], 400, 400), (["Host : localhost"], 400, 400),
      (["Host: localhost", " folded: x"], 400, 400),
      (["Host: localhost", "X-Forwarded-For: 10.0.0.9"], 403, 200),
      (["Host: localhost", "Sec-Fetch-Site: cross-site"], 403, 403),
      (["Host: localhost", "Sec-Fetch-Site: same-origin"], 200, 200),
    ]
    for (headers, first, second) in cases {
      let answers = try await [local.get("/members", headers), open.get("/members", headers)]
      #expect(answers.map(\.code) == [first, second], "\(headers)")
      #expect(!answers.contains { $0.has("Access-Control") })
    }
    #expect(try await open.get("/live", ["Host: x.example"]).code == 200)
  }

  @Test(arguments: [false, true])
  func `An encrypted cluster's state is shown only if the program opts in`(shows: Bool) async throws
  {
    let keyring = try TestKeyring(.random())
    let nodes = try ["a", "b"].map { name in
      try makePage(name) { ($0.sealer, $0.statusPage.showsEncryptedCluster) = (keyring, shows) }
    }
    try await nodes[1].join([nodes[0].address.description])
    for path in [
      "/", "/members", "/members/a", "/status", "/changes", "/metrics", "/locks", "/topics",
    ] {
      #expect(try await nodes[0].get(path).code == (shows ? 200 : 403))
    }
    #expect(try await nodes[0].get("/ready").code == 200)
  }

  @Test func `An encrypted node can serve its metrics, and still hide its keys`() async throws {
    let keyring = try TestKeyring(.random())
    let node = try makePage("a") { ($0.sealer, $0.statusPage) = (keyring, .metrics) }
    #expect(try await node.get("/metrics").code == 200)
    #expect(try await node.get("/members/a").code == 403)
  }

  @Test func `A request may arrive in pieces, and an invalid one gets the right status code`()
    async throws
  {
    let node = try makePage { $0.statusPage.requestSizeLimit = 1_024 }
    let head = try await node.hear("H", "EAD /live HTTP/1.0\r", "\nHost: localhost\r\n\r", "\n")
    #expect(head.code == 200 && head.has("Content-Length: 5\r\n") && head.body.isEmpty)
    #expect(try await node.hear("POST / HTTP/1.1\r\n\r\nbody").code == 405)
    for text in ["G\n\n", "GET\r\n\r\n", "GET x HTTP/1.1\n\n", "GET /%f HTTP/1.1\n\n"] {
      #expect(try await node.hear(text).code == 400)
    }
    #expect(try await node.get("/changes?after=-1").code == 400)
    for (size, code) in [(1_024, 200), (1_025, 431)] {
      let start = "GET /live HTTP/1.1\nHost: localhost\nX: "
      let filler = String(repeating: "x", count: size - start.count - 2)
      #expect(try await node.hear(start + filler + "\n\n").code == code)
    }
  }

  @Test(arguments: [Node.Transport.datagramsAndStreams, .streams])
  func `Requests are read as RFC 9112 says`(transport: Node.Transport) async throws {
    let node = try makePage { $0.transport = transport }
    let host = "HTTP/1.1\r\nHost: localhost\r\n\r\n"
    let cases = [
      "GET http://localhost:7000/status HTTP/1.1\r\nHost: x.example\r\n\r\n": 200,
      "GET HTTP://localhost?a \(host)": 200, "GET http://x.example/status \(host)": 403,
      "GET /ready HTTP/1.0\r\n\r\n": 200, "\r\n\r\nGET /ready \(host)": 200,
      "TRACE / \(host)": 405, "SEARCH / \(host)": 405, "MKCOL / \(host)": 405,
      "OPTIONS * \(host)": 405,
    ]
    for (request, code) in cases {
      let answer = try await node.hear(request)
      #expect(answer.code == code && answer.has("\r\nDate: ", " GMT\r\n"), "\(request)")
    }
    let time = LogTime(millisecondsSince1970: 784_111_777_000)
    #expect(time.httpDate == "Sun, 06 Nov 1994 08:49:37 GMT")
  }

  @Test func `A name conflict is listed once`() async throws {
    let (holder, rival) = try (makePage("a", .local, stopTimers), makeNode("a", stopTimers))
    await #expect(throws: NodeError.self) { try await rival.join([holder.address.description]) }
    let answer = try await holder.get("/changes", until: "nameConflict")
    #expect(answer.body.ranges(of: "nameConflict").count == 1)
  }

  @Test(arguments: ["", "GET /mem"])
  func `Stalled clients block neither joins nor health probes`(said: String) async throws {
    let node = try makePage {
      $0.statusPage.connectionLimit = 4
      $0.gossip.inboundStreamLimit = 8
    }
    let streams = (0..<140).map { _ in RawStream(to: node.address) }
    for stream in streams { stream.sendAll(Array(said.utf8)) }
    try await eventually("most are closed") {
      streams.count { !$0.isEnded } <= (said == "" ? 128 : 4)
    }
    #expect(node.counters.streamsIn == 0)
    try await makeNode(nil, stopTimers).join([node.address.description])
    #expect(try await node.get("/live").code == 200)
    node.close()
    try await eventually("all are closed") { streams.allSatisfy(\.isEnded) }
  }

  @Test func `An incomplete request is dropped after the timeout`() async throws {
    let node = try makePage { $0.statusPage.timeout = .milliseconds(100) }
    #expect(try await node.hear("GET / HT").text.isEmpty)
  }

  @Test(.slow) func `The memory for unread responses is bounded`() async throws {
    let node = try makePage { $0.statusPage.responseByteLimit = 1_300_000 }
    try node.set("k", String(repeating: "x", count: 600_000))
    let streams = (0..<3).map { _ in RawStream(to: node.address, receiving: 4_096) }
    for stream in streams {
      stream.sendAll(Array("GET /members/a?key=k HTTP/1.1\nHost: localhost\n\n".utf8))
    }
    try await eventually("one is broken off") { streams.contains(where: \.isEnded) }
    #expect(try await node.get("/status").code == 200)
    #expect(streams.count(where: \.isEnded) == 1)
  }

  @Test func `A page doesn't keep its node alive`() async throws {
    weak var kept: Node?
    do {
      let node = try makeMortalNode {
        $0.statusPage = .local
        keepConnections(&$0)
      }
      kept = node
      #expect(try await node.get("/status").code == 200)
    }
    try await eventually("it is gone") { kept == nil }
  }

  @Test func `An invalid setting is named in the error`() {
    let cases: [(String, (inout Node.StatusPage) -> Void)] = [
      ("hosts", { $0.hosts = ["web:7000"] }), ("connectionLimit", { $0.connectionLimit = 0 }),
      ("requestSizeLimit", { $0.requestSizeLimit = 1_023 }), ("timeout", { $0.timeout = .zero }),
      ("responseByteLimit", { $0.responseByteLimit = 65_535 }),
    ]
    for (name, spoil) in cases {
      var configuration = Node.Configuration()
      spoil(&configuration.statusPage)
      let error = #expect(throws: InvalidConfiguration.self) { try configuration.validate() }
      #expect(error?.name == "statusPage.\(name)")
    }
  }
}
