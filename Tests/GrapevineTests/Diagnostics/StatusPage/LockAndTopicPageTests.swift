import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LockAndTopicPageTests {
  private func makePage(_ name: String) throws -> Node {
    try makeNode(name) {
      $0.statusPage = .embedded
      $0.watcherQueueLimit = 4
      stopTimers(&$0)
    }
  }

  private func page(_ path: String, of node: Node) -> String {
    String(decoding: node.statusPageResponse(for: path).body, as: UTF8.self)
  }

  private func shows(_ node: Node, _ path: String, _ part: String) async throws {
    try await eventually("\(path) has \(part)") { page(path, of: node).contains(part) }
  }

  @Test func `A node outside the election shows the leader and a hand-over in progress`()
    async throws
  {
    let nodes = try ["a", "b", "c"].map(makePage)
    let (a, b, c) = (nodes[0], nodes[1], nodes[2])
    for node in [b, c] { try await node.join([a.address.description]) }
    let (release, releaser) = AsyncStream<Void>.makeStream()
    let work = Task { for await _ in release {} }
    let first = Task { try await a.lead("<b>", drain: .seconds(600)) { _ in await work.value } }
    try await shows(c, "/members/a", #""leads":["\u003cb\u003e"],"lockCount":0"#)
    let second = Task { try await b.lead("<b>") { _ in try await Task.sleep(for: .seconds(600)) } }
    defer { for task in [first, second] { task.cancel() } }
    try await shows(a, "/locks", #"{"name":"b","state":"ready""#)
    try a.announceLeaving()
    try await shows(c, "/locks", #""state":"moving","holder":"a","next":"b""#)
    releaser.finish()
    try await shows(c, "/locks", #""state":"held","holder":"b","next":null,"since":1"#)
  }

  @Test func `A server isn't shown as ready before it has loaded a shard`() async throws {
    let node = try makePage("a")
    let (release, releaser) = AsyncStream<Void>.makeStream()
    let serving = Task {
      try await node.serve(
        ClusterQuestion<String, String>("carts").sharded(into: 1),
        load: { _ in for await _ in release {} },
        answer: { _, _, text in text }
      )
    }
    defer { serving.cancel() }
    try await shows(node, "/locks", #"{"name":"a","state":"loading","lockCount":1"#)
    releaser.finish()
    try await shows(node, "/locks", #"{"name":"a","state":"ready","lockCount":1"#)
  }

  @Test func `Only ring members show lock key names, and rings don't add to the key count`()
    async throws
  {
    let (a, b) = try (makePage("a"), makePage("b"))
    try a.update((0..<200).map { .set("k\($0)", to: "") })
    try await a.withLocks(prefix: "shards") { ring in
      _ = try await ring.lock("shard-1")
      try await shows(a, "/locks", #""holder":"a""#)
      try await b.join([a.address.description])
      try await shows(b, "/locks", #""holder":"a","next":null,"since":null"#)
      #expect(page("/locks", of: a).contains(#""key":"shard-1""#))
      #expect(page("/locks", of: b).contains(#""key":null"#))
      #expect(page("/locks", of: b).contains(#""name":"shards""#))
      for node in [a, b] { try await shows(node, "/members", #""lockCount":1,"keyCount":200,"#) }
    }
    try await shows(b, "/locks", #""rings":[]"#)
  }

  @Test(arguments: [nil, 3])
  func `Every node names the shards of a service, with or without holders`(size: Int?) async throws
  {
    let (a, b) = try (makePage("a"), makePage("b"))
    try await b.join([a.address.description])
    let carts = ClusterQuestion<Int, Int>("carts").sharded(into: 3)
    let server = Task { try await a.serve(carts, majorityOf: size, load: { _ in }, answer: { $2 }) }
    defer { server.cancel() }
    let state = size == nil ? #""state":"held","holder":"a""# : #""state":"unheld""#
    try await eventually("all shards have \(state)") {
      page("/locks", of: b).ranges(of: state).count == 3
    }
    for part in [#""shardCount":3"#, #""key":"carts-0""#, #""key":"carts-2""#] {
      #expect(page("/locks", of: b).contains(part))
    }
  }

  @Test(.slow) func `Beyond 256 rings, empty rings are evicted to show new ones`() async throws {
    let (a, b) = try (makePage("a"), makePage("b"))
    try await b.join([a.address.description])
    for number in 0...256 {
      try await a.withLocks(prefix: "ring-\(number)") { _ in
        try await shows(b, "/locks", #""name":"ring-\#(number)""#)
      }
    }
  }

  @Test func `Topics show their counts, queues and misses`() async throws {
    let node = try makePage("a")
    let unread = try node.messages("news")
    defer { withExtendedLifetime(unread) {} }
    for _ in 0..<6 { try node.broadcast("news", "") }
    try node.broadcast("other", "")
    try await shows(node, "/topics", #""queued":4,"missed":2,"unheard":0"#)
    try await shows(node, "/topics", #""queued":0,"missed":0,"unheard":1"#)
    let text = page("/topics", of: node)
    #expect(text.contains(#""topic":"news","listeners":1,"answers":false,"sent":6,"#))
  }

  @Test(.slow, arguments: [(false, 256), (true, 512)])
  func `Topics beyond the limit are counted in a single entry`(isHeard: Bool, limit: Int)
    async throws
  {
    var configuration = Node.Configuration(name: "a", bind: "127.0.0.1:0")
    stopTimers(&configuration)
    configuration.logSink = nil
    configuration.gossip.messages.topicLimit = 1_024
    let (sender, node) = try (Node(configuration), makePage("b"))
    defer { sender.close() }
    try await sender.join([node.address.description])
    for topic in (0...limit).map(String.init) {
      let token = isHeard ? try node.receive(topic) { _ in } : nil
      try? await sender.send(topic, "", to: "b", timeout: .seconds(60))
      token?.cancel()
    }
    let text = page("/topics", of: node)
    #expect(text.ranges(of: #""topic":"#).count == limit + 1 && text.contains(#""topic":null"#))
  }
}
