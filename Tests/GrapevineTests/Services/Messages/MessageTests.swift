import TestNodes
import TestSupport
import Grapevine
import GrapevineTransport
import Testing

#if Encryption
  import GrapevineEncryption
#endif

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct MessageTests {
  @Test(arguments: ["plain", "encrypted", "without UDP"])
  func `Broadcasts, sends and requests arrive with small and large payloads`(network: String)
    async throws
  {
    let keyring = try TestKeyring(TestKey.random())
    let (a, b, c) = try await makeCalmCluster {
      if network == "encrypted" { $0.sealer = keyring }
      if network == "without UDP" { $0.transport = .streams }
    }
    let streams = try [a, b, c].map { try $0.messages("all") }
    let taken = Locked<[String]>([])
    try b.receive("one") { message in taken.withLock { $0.append(message.text) } }
    try c.answer("echo") { $0.payload }
    let texts = ["", "small", String(repeating: "large", count: 30_000)]
    for text in texts {
      try a.broadcast("all", text)
      try await a.send("one", text, to: "b", timeout: endless)
      #expect(try await a.ask("echo", text, timeout: endless).texts == [text])
    }
    for stream in streams { #expect(await stream.texts(3) == texts) }
    try await eventually("b has all") { taken.withLock { $0 } == texts }
  }

  @Test func `A payload at the limit arrives, and one more byte is refused`() async throws {
    let (a, b, c) = try await makeCalmCluster()
    let text = String(repeating: "x", count: ClusterMessage.payloadSizeLimit)
    let stream = try b.messages("t")
    try b.answer("t") { $0.payload }
    try c.answer("t") { $0.payload + [0] }
    try a.broadcast("t", text)
    #expect(await stream.texts(1) == [text])
    let answers = try await a.ask("t", text, to: .others, timeout: endless)
    #expect(await answers.texts == [text])
    let reason = "the payload has 1048577 bytes: at most 1048576 are allowed"
    #expect(answers.unanswered.map(\.detail) == [reason])
    let errors = [
      #expect(throws: NodeError.self) { try a.broadcast("t", text + "x") },
      await #expect(throws: NodeError.self) { try await a.send("t", text + "x", to: "b") },
    ]
    #expect(errors.allSatisfy { $0?.code == .invalidMessage && $0?.reason == reason })
  }

  @Test(arguments: [0, 101]) func `A topic of the wrong size is refused`(size: Int) throws {
    let (node, topic) = (try makeNode(), String(repeating: "t", count: size))
    let errors = [
      #expect(throws: NodeError.self) { try node.broadcast(topic, [1, 2]) },
      #expect(throws: NodeError.self) { try node.messages(topic) },
      #expect(throws: NodeError.self) { try node.answer(topic) { _ in "" } },
    ]
    #expect(errors.allSatisfy { $0?.code == .invalidMessage && $0?.value == topic })
  }

  @Test func `Messages without a listener are counted and reported to the caller`() async throws {
    let (a, b, _) = try await makeCalmCluster()
    _ = try b.messages("t")
    try b.receive("t") { _ in }.cancel()
    try b.answer("t") { _ in "" }.cancel()
    try a.broadcast("t", "")
    let error = await #expect(throws: NodeError.self) {
      try await a.send("t", "", to: "b", timeout: endless)
    }
    #expect(error?.code == .sendFailed && error?.failure == .noListener)
    let answers = try await a.ask("t", "", timeout: endless)
    #expect(await answers.texts.isEmpty)
    #expect(answers.unanswered.map(\.reason) == [.noListener, .noListener, .noListener])
    try await eventually("b counts them") { b.messageMetrics.unheard == 3 }
    let page = b.metrics.prometheusText().split(separator: "\n")
    #expect(page.contains("grapevine_topic_undelivered_total{reason=\"no_listener\"} 3"))
  }

  @Test(arguments: [false, true])
  func `A stalled receiver doesn't block other topics and learns how much it missed`(byBytes: Bool)
    async throws
  {
    let (a, b, _) = try await makeCalmCluster {
      if byBytes { $0.watcherQueueByteLimit = 3 } else { $0.watcherQueueLimit = 3 }
    }
    let (sleeper, other) = try (b.messages("t"), b.messages("other"))
    for number in 0..<10 { try a.broadcast("t", "\(number)") }
    try await eventually("all have come") { b.messageMetrics.overflows == 7 }
    let error = await #expect(throws: NodeError.self) {
      try await a.send("t", "s", to: "b", timeout: endless)
    }
    #expect(error?.failure == .busy)
    try a.broadcast("other", "o")
    #expect(await other.texts(1) == ["o"])
    #expect(await sleeper.texts(1) == ["0"])
    try b.broadcast("t", "n")
    #expect(await sleeper.texts(4) == ["1", "2", "-7", "n"])
  }

  @Test func `A send waits until the receiver reads it, and is discarded on timeout`() async throws
  {
    let node = try makeNode("a")
    let stream = try node.messages("t")
    let error = await #expect(throws: NodeError.self) {
      try await node.send("t", "late", to: "a", timeout: .milliseconds(20))
    }
    #expect(error?.failure == .timedOut)
    // The receiver rounds the timeout up to a millisecond.
    try await Task.sleep(for: .milliseconds(2))
    async let sent: Void = node.send("t", "in time", to: "a", timeout: endless)
    #expect(await stream.texts(1) == ["in time"])
    try await sent
  }

  @Test func `A sender chooses whether to fail or wait when its queue is full`() async throws {
    let (a, b, _) = try await makeCalmCluster {
      $0.gossip.messages.queueLimit = 4
      $0.gossip.messages.callLimit = 1
    }
    let (stream, texts) = (try b.messages("t"), (0..<20).map(String.init))
    for text in texts { try await a.broadcast("t", text, timeout: endless) }
    #expect(await stream.texts(20) == texts)
    let error = #expect(throws: NodeError.self) { while true { try a.broadcast("u", "") } }
    #expect(error?.code == .queueFull)
    async let first: Void = a.send("t", "first", to: "b", timeout: endless)
    try await eventually("it has arrived") { b.messageMetrics.callsIn == 1 }
    let refusal = await #expect(throws: NodeError.self) {
      try await a.send("t", "", to: "b", timeout: endless, whenFull: .fail)
    }
    #expect(refusal?.code == .queueFull)
    async let second: Void = a.send("t", "second", to: "b", timeout: endless)
    #expect(await stream.texts(2) == ["first", "second"])
    _ = try await (first, second)
  }

  @Test func `Recipients are selected by name, key or role`() async throws {
    let (a, b, c) = try await makeCalmCluster()
    for (node, name) in [(a, "a"), (b, "b"), (c, "c")] { try node.answer("who") { _ in name } }
    try b.set("role", "db")
    try c.set("role", "web")
    try await c.changeShardState(to: .participant, timeout: testTimeout)
    for node in [b, c] { try await node.waitForReplication(timeout: endless) }
    let cases: [(ClusterMessage.Recipients, String)] = [
      (.all, "abc"), (.others, "bc"), (.named(["c", "a", "c"]), "ac"), (.having("role"), "bc"),
      (.having("role", "db"), "b"), (.participants, "c"), (.having("nothing"), ""),
    ]
    for (recipients, names) in cases {
      let answers = try await a.ask("who", "", to: recipients, timeout: endless)
      #expect(await answers.texts.joined() == names)
      #expect(answers.asked.map(\.name).joined() == names && answers.unanswered.isEmpty)
    }
    let error = await #expect(throws: NodeError.self) { try await a.send("who", "", to: "d") }
    #expect(error?.code == .unknownMember && error?.value == "d")
  }

  @Test(.slow) func `A member that leaves during a request is reported immediately`() async throws {
    let (a, b, c) = try await makeCalmCluster()
    let isCancelled = Locked<Bool?>(nil)
    try b.answer("t") { _ in
      isCancelled.withLock { $0 = false }
      try? await Task.sleep(for: endless)
      isCancelled.withLock { $0 = true }
      return ""
    }
    try c.answer("t") { _ throws -> String in throw TimeIsUp() }
    let answers = try await a.ask("t", "", to: .others, timeout: endless)
    try await eventually("b is at work") { isCancelled.withLock { $0 } == false }
    try await b.leave()
    #expect(await answers.texts.isEmpty)
    #expect(answers.unanswered.map(\.reason) == [.left, .handlerFailed])
    #expect(answers.unanswered.last?.detail == "TimeIsUp()")
    #expect(#expect(throws: NodeError.self) { try b.broadcast("t", "") }?.code == .left)
    b.close()
    try await eventually("closing cancels the handler") { isCancelled.withLock { $0 } == true }
  }

  @Test func `A handler answers no more concurrent requests than the answer limit`() async throws {
    let node = try makeNode { $0.gossip.messages.answerLimit = 2 }
    let count = Locked(0)
    let token = try node.answer("t") { _ in
      count.withLock { $0 += 1 }
      try? await Task.sleep(for: endless)
      return "cancelled"
    }
    var asks: [Node.Answers] = []
    for _ in 0..<3 { asks.append(try await node.ask("t", "", timeout: endless)) }
    try await eventually("two run") { count.withLock { $0 } == 2 }
    token.cancel()
    #expect(
      await [asks[0].texts, asks[1].texts, asks[2].texts] == [["cancelled"], ["cancelled"], []]
    )
    #expect(asks[2].unanswered.map(\.reason) == [.noListener])
  }

  @Test func `Unread answers are bounded`() async throws {
    let (a, b, c) = try await makeCalmCluster { $0.watcherQueueByteLimit = 8 }
    for node in [a, b, c] { try node.answer("t") { _ in "four" } }
    let answers = try await a.ask("t", "", timeout: endless)
    try await eventually("all have come") { answers.unanswered.map(\.reason) == [.answerDropped] }
    #expect(await answers.texts == ["four", "four"])
  }

  @Test func `A message broadcast just before leaving still arrives`() async throws {
    let (a, b, _) = try await makeCalmCluster { $0.gossip.messages.rateLimit = 100_000 }
    let (stream, text) = (try b.messages("t"), String(repeating: "x", count: 3_000))
    try a.broadcast("t", text)
    try await a.leave()
    a.close()
    #expect(await stream.texts(1) == [text])
  }

  @Test func `Cancelling and closing end calls and sequences`() async throws {
    let node = try makeNode("a") { $0.gossip.messages.callLimit = 1 }
    let (unread, stream) = try (node.messages("t"), node.messages("u"))
    try node.broadcast("u", "queued")
    for (count, code) in [(1, NodeError.Code.cancelled), (2, .closed)] {
      let task = Task { try await node.send("t", "", to: "a", timeout: endless) }
      try await eventually("it waits") { node.messageMetrics.callsIn == count }
      code == .closed ? node.close() : task.cancel()
      #expect(await #expect(throws: NodeError.self) { try await task.value }?.code == code)
    }
    #expect(await stream.texts(9) == ["queued"])
    #expect(try await node.messages("u").texts(1).isEmpty)
    withExtendedLifetime(unread) {}
  }

  @Test func `A cancelled reader finds each member among the answered or the unanswered`()
    async throws
  {
    let node = try makeNode("a")
    try node.answer("t") { $0.text }
    let answers = try await node.ask("t", "late", timeout: endless)
    try await eventually("the answer is queued") { answers.unanswered.isEmpty }
    let reader = Task {
      withUnsafeCurrentTask { $0?.cancel() }
      return await answers.texts
    }
    #expect(await reader.value.isEmpty)
    #expect(answers.unanswered.map(\.reason) == [.cancelled])
    #expect(await answers.texts == ["late"])
    #expect(answers.unanswered.isEmpty)
  }

  @Test func `Handlers don't keep a node alive`() async throws {
    weak var loop: Node.Loop?
    do {
      let node = try makeMortalNode()
      loop = node.loop
      try node.receive("t") { _ in }
      try node.answer("t") { _ in "" }
    }
    try await eventually("its loop is gone") { loop == nil }
  }
}
