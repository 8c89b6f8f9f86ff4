import TestSupport
import FoundationEssentials
import Grapevine
import GrapevineFoundation
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct TypedMessageTests {
  private struct Instance: Codable, Equatable {
    var url = "http://a/b"
    var load = 0.5
  }

  private enum Role: String, ClusterValue, Codable { case web }

  private static func key<Value: Codable>(for value: Value) -> ClusterKey<Value> { ClusterKey("k") }

  @Test func `A question can combine any kinds of types`() async throws {
    enum Plain: String, ClusterValue { case value }
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      func check<Request, Answer>(
        _ question: ClusterQuestion<Request, Answer>,
        _ request: Request,
        _ answer: Answer
      ) async throws {
        try node.answer(question) { received, _ in
          #expect("\(received)" == "\(request)")
          return answer
        }
        let received = try await node.ask(question, request, to: node.name, timeout: testTimeout)
        #expect("\(received)" == "\(answer)")
      }
      try await check(ClusterQuestion<Void, Void>("q"), (), ())
      try await check(ClusterQuestion<Void, Int>("q"), (), 1)
      try await check(ClusterQuestion<Void, Plain>("q"), (), .value)
      try await check(ClusterQuestion<Void, Instance>("q"), (), Instance())
      try await check(ClusterQuestion<Int, Void>("q"), 1, ())
      try await check(ClusterQuestion<Int, Int>("q"), 1, 1)
      try await check(ClusterQuestion<Int, Plain>("q"), 1, .value)
      try await check(ClusterQuestion<Int, Instance>("q"), 1, Instance())
      try await check(ClusterQuestion<Plain, Void>("q"), .value, ())
      try await check(ClusterQuestion<Plain, Int>("q"), .value, 1)
      try await check(ClusterQuestion<Plain, Plain>("q"), .value, .value)
      try await check(ClusterQuestion<Plain, Instance>("q"), .value, Instance())
      try await check(ClusterQuestion<Instance, Void>("q"), Instance(), ())
      try await check(ClusterQuestion<Instance, Int>("q"), Instance(), 1)
      try await check(ClusterQuestion<Instance, Plain>("q"), Instance(), .value)
      try await check(ClusterQuestion<Instance, Instance>("q"), Instance(), Instance())
    }
  }

  @Test func `Each type keeps its own encoding when its key is created in generic code`()
    async throws
  {
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      func check<Value: Codable & Equatable & Sendable>(_ value: Value, _ text: String) throws {
        let key = Self.key(for: value)
        try node.set(key, value)
        #expect(node.text(of: "k", member: "node-1") == text)
        #expect(node.view(of: key).current.values == [value])
      }
      try check(Instance(), #"{"load":0.5,"url":"http://a/b"}"#)
      try check(["a", "b"], #"["a","b"]"#)
      try check("plain", "plain")
      try check(-7, "-7")
      try check(true, "true")
      try check(Role.web, "web")
      try check(Data([104, 105]), "hi")
      try check([104, 105] as [UInt8], "hi")
      let error = #expect(throws: NodeError.self) { try check(Instance(load: .nan), "") }
      #expect(error?.code == .invalidValue && error?.value == "k")
    }
  }

  @Test func `Decoding bytes that are invalid for the type throws`() {
    #expect(throws: NodeError.self) { try String(clusterBytes: [0xFF]) }
    #expect(throws: NodeError.self) { try UInt8(clusterBytes: Array("256".utf8)) }
    #expect(throws: NodeError.self) { try Role(clusterBytes: Array("db".utf8)) }
  }

  @Test func `A receiver skips a message that doesn't decode, and handles later ones`() async throws
  {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (a, b, topic) = (cluster.nodes[0], cluster.nodes[1], ClusterTopic<Instance>("t"))
      let seen = Locked<[String]>([])
      try b.receive(topic) { value, sender in
        seen.withLock { $0.append("\(sender.name) \(value.url)") }
      }
      let error = await #expect(throws: NodeError.self) {
        try await a.send("t", "{", to: "node-2", timeout: testTimeout)
      }
      #expect(error?.failure == .handlerFailed)
      try await a.send(topic, Instance(url: "sent"), to: "node-2", timeout: testTimeout)
      try a.broadcast(topic, Instance(url: "broadcast"))
      try await cluster.until(seen.withLock { $0 }, timeout: testTimeout) {
        $0 == ["node-1 sent", "node-1 broadcast"]
      }
      #expect(b.metrics.undecodableValueCount == 1)
    }
  }

  @Test func `A send succeeds if one of its receivers can decode it`() async throws {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (a, b) = (cluster.nodes[0], cluster.nodes[1])
      let seen = Locked<[String]>([])
      try b.receive(ClusterTopic<Int>("t")) { value, _ in seen.withLock { $0.append("\(value)") } }
      try b.receive(ClusterTopic<Bool>("t")) { value, _ in seen.withLock { $0.append("\(value)") } }
      for text in ["7", "true"] { try await a.send("t", text, to: "node-2", timeout: testTimeout) }
      await #expect(throws: NodeError.self) {
        try await a.send("t", "neither", to: "node-2", timeout: testTimeout)
      }
      try await cluster.until(seen.withLock { $0 }, timeout: testTimeout) {
        $0.sorted() == ["7", "true"]
      }
    }
  }

  @Test func `A typed receiver that is busy with a call still judges each send`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let (node, topic) = (cluster.nodes[0], ClusterTopic<Int>("t"))
      let seen = Locked<[String]>([])
      try node.receive(topic) { [weak node] value, _ in
        for text in value == 0 ? ["1", "two", "3"] : [] {
          let sent: Void? = try? await node?.send("t", text, to: "node-1", timeout: testTimeout)
          if sent == nil { seen.withLock { $0.append("no \(text)") } }
        }
        seen.withLock { $0.append("\(value)") }
      }
      try node.broadcast(topic, 0)
      try await cluster.until(seen.withLock { $0 }, timeout: testTimeout) {
        $0 == ["no two", "0", "1", "3"]
      }
      #expect(node.metrics.undecodableValueCount == 1)
    }
  }

  @Test func `A question to one member returns its answer, or throws the reason for the failure`()
    async throws
  {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (a, b) = (cluster.nodes[0], cluster.nodes[1])
      let double = ClusterQuestion<Int, Int>("q")
      func failure<Request, Answer>(
        _ question: ClusterQuestion<Request, Answer>,
        _ request: Request
      ) async -> ClusterMessage.Failure.Reason? {
        let error = await #expect(throws: NodeError.self) {
          _ = try await a.ask(question, request, to: "node-2", timeout: testTimeout)
        }
        return error?.callFailure?.reason
      }
      #expect(await failure(double, 1) == .noListener)
      try b.answer(double) { number, _ in 2 * number }
      #expect(try await a.ask(double, 21, to: "node-2", timeout: testTimeout) == 42)
      #expect(await failure(ClusterQuestion<String, Int>("q"), "one") == .handlerFailed)
      #expect(await failure(ClusterQuestion<Int, Bool>("q"), 1) == .invalidAnswer)
    }
  }

  @Test func `A question to many lists an answer that doesn't decode as missing`() async throws {
    try await withTestCluster(size: 3, configure: stopTimers) { cluster in
      let (nodes, question) = (cluster.nodes, ClusterQuestion<Void, Instance>("q"))
      try nodes[0].answer(question) { _, _ in Instance(url: "x") }
      try nodes[1].answer("q") { _ in "an older format" }
      let answers = try await nodes[0].ask(question, (), timeout: testTimeout)
      var seen: [String] = []
      for await (sender, instance) in answers { seen.append("\(sender.name) \(instance.url)") }
      #expect(seen == ["node-1 x"])
      #expect(answers.unanswered.map(\.reason) == [.invalidAnswer, .noListener])
    }
  }
}
