import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests how a leaving node handles incoming calls.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LeavingCallTests {
  @Test func `A leaving node finishes the current request and refuses new ones`() async throws {
    let (a, b, _) = try await makeCalmCluster()
    let (gate, opener) = AsyncStream<Void>.makeStream()
    try b.set("role", "server")
    try await b.waitForReplication(timeout: endless)
    try b.answer("t") { question in
      if question.text == "slow" { for await _ in gate {} }
      return question.text
    }
    let taken = try await a.ask("t", "slow", to: .having("role"), timeout: endless)
    try await eventually("it has arrived") { b.messageMetrics.callsIn == 1 }
    async let leaving = b.leave()
    while true {
      let answers = try await a.ask("t", "quick", to: .named(["b"]), timeout: endless)
      guard await answers.texts.isEmpty else { continue }
      #expect(answers.unanswered.map(\.reason) == [.noListener])
      break
    }
    try await eventually("a knows") { a.members.contains(where: \.isLeaving) }
    #expect(try await a.ask("t", "", to: .having("role")).asked.isEmpty)
    opener.finish()
    _ = try await leaving
    b.close()
    #expect(await taken.texts == ["slow"])
  }

  @Test func `Leaving waits until the receiver has read all acknowledged sends`() async throws {
    let node = try makeNode("a")
    let (gate, opener) = AsyncStream<Void>.makeStream()
    let count = Locked(0)
    try node.receive("t") { _ in
      count.withLock { $0 += 1 }
      for await _ in gate {}
      try? await Task.sleep(for: .milliseconds(1))
    }
    for _ in 0..<20 { try await node.send("t", "", to: "a", timeout: endless) }
    #expect(count.withLock { $0 } <= 1)
    opener.finish()
    try await node.leave()
    #expect(count.withLock { $0 } == 20)
  }

  @Test(.slow) func `Leaving waits for a handler's accepted sends, however long they take`()
    async throws
  {
    let node = try makeNode("a")
    let seen = Locked<[String]>([])
    try node.receive("t") { message in
      if message.text == "slow" { try? await Task.sleep(for: .seconds(13)) }
      seen.withLock { $0.append(message.text) }
    }
    for text in ["slow", "next"] { try await node.send("t", text, to: "a", timeout: endless) }
    try await node.leave()
    #expect(seen.withLock { $0 } == ["slow", "next"])
  }

  @Test(.slow) func `Leaving waits for the send that a loop is working on`() async throws {
    let node = try makeNode("a")
    let (messages, isDone) = (try node.messages("t"), Locked(false))
    let loop = Task {
      for await _ in messages {
        try await Task.sleep(for: .seconds(5))
        isDone.withLock { $0 = true }
      }
    }
    defer { loop.cancel() }
    try await node.send("t", "", to: "a", timeout: endless)
    try await node.leave()
    #expect(isDone.withLock { $0 })
  }

  @Test(.slow) func `A receiver that makes its node leave doesn't wait for itself`() async throws {
    let node = try makeNode("a")
    try node.receive("t") { [weak node] _ in
      async let report = node?.leave()
      _ = try? await report
    }
    try await node.send("t", "", to: "a", timeout: endless)
    try await eventually("it has left") { node.localMember.hasLeft }
  }

  @Test(.slow, arguments: [true, false])
  func `Leaving doesn't wait for a loop that has ended, or that leaves`(isInLoop: Bool) async throws
  {
    let sink = Warnings()
    let node = try makeNode("a") { $0.logSink = sink }
    let messages = try node.messages("t")
    async let sent: Void = node.send("t", "", to: "a", timeout: endless)
    for await _ in messages.prefix(1) where isInLoop { try await node.leave() }
    try await sent
    try await node.leave()
    node.close()
    #expect(sink.count(of: "leaving with unread") == 0)
    withExtendedLifetime(messages) {}
  }

  @Test(.slow) func `A leaving node refuses calls that no handler started in time`() async throws {
    let (a, b, _) = try await makeCalmCluster { $0.gossip.messages.answerLimit = 1 }
    let unread = try b.messages("t")
    try b.answer("t") { _ in
      try await Task.sleep(for: endless)
      return ""
    }
    var asks: [Node.Answers] = []
    for _ in 0..<2 { asks.append(try await a.ask("t", "", to: .named(["b"]), timeout: endless)) }
    let send = Task { try await a.send("t", "", to: "b", timeout: endless) }
    try await eventually("all have arrived") { b.messageMetrics.callsIn == 3 }
    try await b.leave()
    b.close()
    for answers in asks { #expect(await answers.texts.isEmpty) }
    #expect(asks.flatMap(\.unanswered).map(\.reason) == [.left, .noListener])
    #expect(await #expect(throws: NodeError.self) { try await send.value }?.failure == .noListener)
    #expect(await unread.texts(1).isEmpty)
  }
}
