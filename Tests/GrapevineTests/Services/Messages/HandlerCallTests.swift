import TestSupport
import GrapevineTransport
import Testing

@testable import Grapevine

/// Tests handlers that make calls themselves, and callers that wait for queue capacity.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct HandlerCallTests {
  @Test(arguments: [("b", "a"), ("a", "b")])
  func `Handlers send to each other, or to their own node`(ofA: String, ofB: String) async throws {
    let (a, b, _) = try await makeCalmCluster()
    let noteCount = Locked(0)
    for (node, target) in [(a, ofA), (b, ofB)] {
      try node.receive("t") { [weak node] message in
        guard message.text == "job" else { return noteCount.withLock { $0 += 1 } }
        try? await node?.send("t", "note", to: target, timeout: endless)
      }
    }
    for _ in 0..<50 { try a.broadcast("t", "job") }
    try await eventually("all notes have come") { noteCount.withLock { $0 } == 100 }
  }

  @Test func `A loop that reads a topic can send to that same topic`() async throws {
    let node = try makeNode("a")
    let stream = try node.messages("t")
    try node.broadcast("t", "x")
    var texts: [String] = []
    for await case .message(let message) in stream.prefix(3) {
      texts.append(message.text)
      try await node.send("t", message.text + "x", to: "a", timeout: endless)
    }
    #expect(texts == ["x", "xx", "xxx"])
  }

  @Test func `Sends fill half of a busy receiver's queue and then wait for it to read`()
    async throws
  {
    let node = try makeNode("a") { $0.watcherQueueLimit = 6 }
    let stream = try node.messages("t")
    try node.broadcast("t", "first")
    #expect(await stream.texts(1) == ["first"])
    for text in ["1", "2", "3"] { try await node.send("t", text, to: "a", timeout: endless) }
    let error = await #expect(throws: NodeError.self) {
      try await node.send("t", "expires", to: "a", timeout: .milliseconds(20))
    }
    #expect(error?.failure == .timedOut)
    try await Task.sleep(for: .milliseconds(2))
    async let sent: Void = node.send("t", "4", to: "a", timeout: endless)
    try await eventually("it has arrived") { node.messageMetrics.callsIn == 5 }
    #expect(await stream.texts(2) == ["1", "2"])
    try await sent
    #expect(await stream.texts(2) == ["3", "4"])
  }

  @Test func `Requests can nest deeper than the answer and call limits`() async throws {
    let (a, b, _) = try await makeCalmCluster {
      $0.gossip.messages.answerLimit = 1
      $0.gossip.messages.callLimit = 1
    }
    for (node, other) in [(a, "b"), (b, "a")] {
      try node.answer("t") { [weak node] question in
        guard let node, question.text.count < 8 else { return question.text }
        let next = question.text + other
        return try await node.ask("t", next, to: .named([other]), timeout: endless).texts.joined()
      }
    }
    #expect(try await a.ask("t", "", to: .named(["b"]), timeout: endless).texts == ["abababab"])
  }

  @Test func `Callers wait for capacity in order, without polling or blocking other recipients`()
    async throws
  {
    let (a, b, c) = try await makeCalmCluster {
      $0.gossip.interval = .seconds(60)
      $0.gossip.messages.callLimit = 2
    }
    let stream = try b.messages("t")
    try c.receive("t") { _ in }
    var tasks: [Task<Void, any Error>] = []
    for number in 0..<20 {
      tasks.append(Task { try await a.send("t", "\(number)", to: "b", timeout: endless) })
      try await eventually("it waits") {
        a.messageMetrics.callsOut + a.hub.messages.waitingCount == number + 1
      }
    }
    #expect(a.messageMetrics.refusals < 5)
    try await a.send("t", "", to: "c", timeout: endless)
    tasks[7].cancel()
    #expect(await #expect(throws: NodeError.self) { try await tasks[7].value }?.code == .cancelled)
    #expect(await stream.texts(19) == (0..<20).filter { $0 != 7 }.map(String.init))
  }

  @Test func `A wait for capacity ends on timeout or when the node closes`() async throws {
    let node = try makeNode("a") { $0.gossip.messages.callLimit = 1 }
    let unread = try node.messages("t")
    let tasks = (0..<2).map { _ in Task { try await node.send("t", "", to: "a", timeout: endless) }
    }
    try await eventually("one waits") { node.messageMetrics.refusals > 0 }
    let error = await #expect(throws: NodeError.self) {
      try await node.send("t", "", to: "a", timeout: .milliseconds(10))
    }
    #expect(error?.code == .queueFull)
    node.close()
    for task in tasks {
      #expect(await #expect(throws: NodeError.self) { try await task.value }?.code == .closed)
    }
    withExtendedLifetime(unread) {}
  }
}
