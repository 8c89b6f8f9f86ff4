public import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// A typed topic for questions: its name together with the types of its requests and answers.
///
/// ```swift
/// let length = ClusterQuestion<String, Int>("length")
/// try node.answer(length) { text, _ in text.count }
/// let count = try await node.ask(length, "hello", to: "web-2")
/// ```
public struct ClusterQuestion<Request: Sendable, Answer: Sendable>: Sendable {
  /// The topic's name.
  public let name: String
  let request: Codec<Request>
  let answer: Codec<Answer>

  package init(_ name: String, request: Codec<Request>, answer: Codec<Answer>) {
    self.name = name
    self.request = request
    self.answer = answer
  }

  /// Creates a question; its name is checked when you use it.
  public init(_ name: String) where Request: ClusterValue, Answer: ClusterValue {
    self.init(name, request: Codec(), answer: Codec())
  }

  /// Creates a question whose request is `()`.
  public init(_ name: String) where Request == Void, Answer: ClusterValue {
    self.init(name, request: .empty, answer: Codec())
  }

  /// Creates a question whose answer is `()`.
  public init(_ name: String) where Request: ClusterValue, Answer == Void {
    self.init(name, request: Codec(), answer: .empty)
  }

  /// Creates a question whose request and answer are `()`.
  public init(_ name: String) where Request == Void, Answer == Void {
    self.init(name, request: .empty, answer: .empty)
  }
}

extension Node {
  /// Asks one member, and returns its answer.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `sendFailed` if no answer arrived, or the answer can't be decoded. The cause is a
  ///     ``/GrapevineCore/ClusterMessage/Failure``.
  ///   - `unknownMember` if the node knows no member with this name.
  ///   - `queueFull` if the send queue is full and `whenFull` is `.fail`, or if the queue stays
  ///     full until the timeout.
  ///   - `invalidValue` if the request can't be encoded.
  ///   - `invalidMessage` if the topic is empty or too long, or the encoded request is too large.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
  public func ask<Request, Answer>(
    _ question: ClusterQuestion<Request, Answer>,
    _ request: Request,
    to member: String,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) -> Answer {
    let bytes = try question.request.encode(request, for: question.name)
    let call = Outgoing(bytes, on: question.name, to: .member(member), timeout, whenFull)
    return try decode(await sender.answer(to: call), answering: question)
  }

  func decode<Answer>(
    _ message: ClusterMessage,
    answering question: ClusterQuestion<some Any, Answer>
  ) throws(NodeError) -> Answer {
    do {
      return try ReportingDecoder(question.answer, hub: hub).decode(message)
    } catch {
      throw sender.error(for: .failed(.invalidAnswer(of: message.sender, error)), on: question.name)
    }
  }

  /// Asks several members, and returns their answers as they arrive.
  ///
  /// - Throws: ``NodeError``, in which case no member was asked. The code is one of these:
  ///   - `unknownMember` if `recipients` names a member that the node doesn't know.
  ///   - `queueFull` if the send queue is full and `whenFull` is `.fail`, or if the queue stays
  ///     full until the timeout.
  ///   - `invalidValue` if the request can't be encoded.
  ///   - `invalidMessage` if the topic is empty or too long, or the encoded request is too large.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
  public func ask<Request, Answer>(
    _ question: ClusterQuestion<Request, Answer>,
    _ request: Request,
    to recipients: ClusterMessage.Recipients = .all,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) -> TypedAnswers<Answer> {
    let (topic, bytes) = (question.name, try question.request.encode(request, for: question.name))
    let answers = try await ask(topic, bytes, to: recipients, timeout: timeout, whenFull: whenFull)
    return TypedAnswers(answers, decoder: ReportingDecoder(question.answer, hub: hub))
  }

  /// Answers `question` with `handler` from now on, replacing any earlier handler.
  ///
  /// Each call of `handler` runs in its own task, which is cancelled after the sender's timeout. If
  /// `handler` throws, or the request doesn't decode, the sender gets the error's description.
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  @discardableResult
  public func answer<Request, Answer>(
    _ question: ClusterQuestion<Request, Answer>,
    _ handler: @escaping @Sendable (Request, _ sender: MemberID) async throws -> Answer
  ) throws(NodeError) -> WatchToken {
    let decoder = ReportingDecoder(question.request, hub: hub)
    return try answer(question.name) { message -> [UInt8] in
      let answer = try await handler(try decoder.decode(message), message.sender)
      return try question.answer.encode(answer, for: question.name)
    }
  }
}
