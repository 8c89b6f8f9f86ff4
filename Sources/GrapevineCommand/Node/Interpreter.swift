internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Executes the instructions from one source: standard input, or a client of the control socket.
final class Interpreter: Sendable {
  private struct State {
    /// The subscribed topics, stored as bytes because nodes compare topics bytewise.
    var topics: Set<[UInt8]> = []
    var tokens: [WatchToken] = []
    var callCount: Int = 0
  }

  /// The most messages and questions in progress; the next instruction of that kind waits.
  static let callLimit: Int = 64

  private let session: NodeSession
  private let emit: @Sendable (SessionLine) -> Void
  private let state: Locked<State> = Locked(State())

  init(_ session: NodeSession, emit: @escaping @Sendable (SessionLine) -> Void) {
    (self.session, self.emit) = (session, emit)
  }

  private var node: Node { session.node }

  /// Whether `listen` or `answer` may still print lines.
  var isSubscribed: Bool { state.withLock { !$0.tokens.isEmpty } }

  /// Whether the source waits for lines, although it sends nothing.
  var isAwaited: Bool { isSubscribed || state.withLock { $0.callCount > 0 } }

  /// Blocks until each `send` and `ask` has printed its result.
  func waitForCalls() { state.wait { $0.callCount == 0 ? () : nil } }

  func unsubscribe() { for token in state.withLock({ $0.tokens }) { token.cancel() } }

  /// Executes a line, and prints its error if it fails.
  func execute(_ line: InputLines.Line, willRun: (Instruction) throws -> Void = { _ in }) {
    do {
      switch line {
      case .tooLong:
        throw UsageError("the line was ignored: it has more than \(InputLines.limit) bytes")
      case .complete(let bytes):
        guard let instruction = try Instruction(line: bytes) else { return }
        try willRun(instruction)
        try execute(instruction)
      }
    } catch {
      emit(SessionLine(error: error))
    }
  }

  func execute(_ instruction: Instruction) throws {
    switch instruction {
    case .set(let key, let value):
      let version = try node.set(unchecked(key), value)
      emit(SessionLine("set", Entry(key: key, value: value, version: version), of: node.id))
    case .delete(let key):
      guard try node.entry(of: unchecked(key), member: node.name) != nil else {
        throw UsageError("this node has no key “\(Argument(key))”")
      }
      emit(SessionLine(deleted: key, version: try node.delete(key), of: node.id))
    case .members: emit(try SessionLine(membersOf: node))
    case .show(let name, let key): try show(name, key)
    case .listen(let topic): try listen(to: topic)
    case .broadcast(let topic, let payload):
      startCall { [node, size = payload.count] in
        try await node.broadcast(topic, payload, timeout: .seconds(10))
        return SessionLine("broadcast", topic: topic, NumberText.bytes(size), ["size": size])
      }
    case .send(let name, let topic, let payload):
      startCall { [node] in
        try await node.send(topic, payload, to: name)
        return SessionLine("sent", topic: topic, "taken by \(ByteText.word(name))", ["name": name])
      }
    case .ask(let topic, let payload):
      startCall { [node, emit] in
        let answers = try await node.ask(topic, payload)
        for await answer in answers { emit(SessionLine("answer", answer)) }
        return SessionLine(asked: answers, on: topic)
      }
    case .answer(let topic, let payload):
      let token = try node.answer(topic) { [emit] question in
        emit(SessionLine("question", question))
        return payload
      }
      state.withLock { $0.tokens.append(token) }
      emit(SessionLine("answering", ByteText.word(topic), ["topic": topic]))
    case .metrics: emit(SessionLine(metrics: node.counters))
    case .prometheus: emit(SessionLine(prometheusOf: node))
    case .leave: session.leave()
    case .help: emit(.help)
    }
  }

  /// Returns a key, or throws if a check decides on it.
  private func unchecked(_ key: String) throws -> String {
    guard session.options.checks.contains(where: { $0.key == key }) else { return key }
    throw UsageError("--check decides on the key “\(key)”: make its command fail to delete it")
  }

  private func listen(to topic: String) throws {
    try state.withLock { [emit] state in
      guard !state.topics.contains(Array(topic.utf8)) else { return }
      let token = try node.receive(topic) {
        emit(SessionLine("message", $0))
      } onMissed: { count in
        emit(SessionLine(missed: count, on: topic))
      }
      state.topics.insert(Array(topic.utf8))
      state.tokens.append(token)
    }
    emit(SessionLine("listening", ByteText.word(topic), ["topic": topic]))
  }

  /// Starts `call` on the current thread, so that messages are sent in the order of the lines.
  private func startCall(_ call: @escaping @Sendable () async throws -> SessionLine) {
    state.wait { $0.callCount < Self.callLimit ? () : nil }
    state.withLock { $0.callCount += 1 }
    Task.immediate {
      do {
        emit(try await call())
      } catch {
        emit(SessionLine(error: error))
      }
      state.withLockNotifying { $0.callCount -= 1 }
    }
  }

  private func show(_ name: String, _ key: String?) throws {
    guard let member = node.member(named: name) else {
      // Member names are untrusted, so escape them for the terminal.
      let names = node.memberSummaries.map { ByteText.word($0.name) }
      throw UsageError("there is no member “\(name)”\(Suggestion.hint(name, among: names))")
    }
    guard let key else { return emit(SessionLine(show: member)) }
    guard let entry = node.entry(of: key, member: name) else {
      let keys = member.entries.map { ByteText.word($0.key) }
      throw UsageError("“\(name)” has no key “\(key)”\(Suggestion.hint(key, among: keys))")
    }
    emit(SessionLine("show", entry, of: member.id, limit: .max))
  }
}
