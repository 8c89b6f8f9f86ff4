internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// The output lines for messages and questions.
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
