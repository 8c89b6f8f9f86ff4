import GrapevineCore

/// A question whose handler has started.
final class OpenQuestion: Sendable {
  /// The question that the current task, or the task that created it, is answering.
  @TaskLocal static var current: OpenQuestion?

  let call: IncomingCall
  /// Identifies the question among those of its responder.
  let number: Int
  private let responder: Responder

  init(call: IncomingCall, number: Int, responder: Responder) {
    self.call = call
    self.number = number
    self.responder = responder
  }

  /// Whether the caller is still waiting for the answer.
  var isAwaited: Bool { responder.isAwaited(number) }

  func cancel() { responder.cancel(number) }

  /// Lets the node leave without waiting for the handler.
  func abandon() { responder.stopWaiting(for: number) }

  /// Exempts the current question from `answerLimit` while `body` waits for other handlers.
  static func waiting<Value>(_ body: () async -> Value) async -> Value {
    guard let question = current else { return await body() }
    question.responder.changeWaitCount(of: question.number, by: 1)
    defer { question.responder.changeWaitCount(of: question.number, by: -1) }
    return await body()
  }
}
