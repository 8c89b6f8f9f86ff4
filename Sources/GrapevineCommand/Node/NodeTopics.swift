internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Executes a session's messaging commands, and sends their asynchronous results to its mailbox.
struct NodeTopics: Sendable {
  let node: Node
  let mailbox: Mailbox<NodeMessage>

  func listen(to topic: String) throws {
    try node.receive(topic) {
      await emit(SessionLine("message", $0))
    } onMissed: { count in
      await emit(SessionLine(missed: count, on: topic))
    }
  }

  func answer(_ topic: String, with payload: [UInt8]) throws {
    try node.answer(topic) { question in
      await emit(SessionLine("question", question))
      return payload
    }
  }

  func send(_ topic: String, _ payload: [UInt8], to name: String) {
    startCall {
      try await node.send(topic, payload, to: name, whenFull: .fail)
      return SessionLine("sent", topic: topic, "taken by \(ByteText.word(name))", ["name": name])
    }
  }

  func ask(_ topic: String, _ payload: [UInt8]) {
    startCall {
      let answers = try await node.ask(topic, payload, whenFull: .fail)
      for await answer in answers { await emit(SessionLine("answer", answer)) }
      return SessionLine(asked: answers, on: topic)
    }
  }

  /// Starts `call` on the current thread, so that messages are sent in the order in which the user
  /// typed the commands.
  private func startCall(_ call: @escaping @Sendable () async throws -> SessionLine) {
    Task.immediate {
      do {
        await emit(try await call())
      } catch {
        await emit(SessionLine(error: error))
      }
    }
  }

  private func emit(_ line: SessionLine) async { await mailbox.send(.line(line)) }
}

extension SessionLine {
  init(_ eventName: String, topic: String, _ text: String, _ fields: JSON) {
    self.init(eventName, "\(ByteText.word(topic)): \(text)", fields.adding(["topic": topic]))
  }

  init(missed count: Int, on topic: String) {
    self.init("missed", topic: topic, "messages: \(count)", ["count": count])
  }

  /// Creates the summary of a question: how many members answered, and why the others didn't.
  init(asked answers: Node.Answers, on topic: String) {
    let (asked, failures) = (answers.asked.map(\.name), answers.unanswered)
    let text = "answered by \(asked.count - failures.count) of \(asked.count) members"
    let failureFields = failures.map {
      $0.member.fields.adding(["reason": "\($0.reason)", "detail": $0.detail])
    }
    self.init("asked", topic: topic, text, ["asked": asked, "unanswered": failureFields])
    details = failures.map { "\($0)" }
  }

  init(_ eventName: String, _ message: ClusterMessage) {
    let (name, topic) = (ByteText.word(message.sender.name), ByteText.word(message.topic))
    let text = "\(name)  \(topic): \(ByteText.formatted(message.payload, limit: 100))"
    let fields = message.sender.fields.adding(["topic": message.topic])
    self.init(eventName, text, fields.adding(message.payload.fields))
  }
}
