internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Runs the requests of one source: standard input, a client of the control socket, or a command.
final class Executor: Sendable {
  /// The part of a request that waits for other members; it returns the exit status.
  typealias Call = @Sendable () async throws -> CInt

  private struct Subscriptions {
    /// The topics of `listen`, stored as bytes because nodes compare topics bytewise.
    var topics: Set<[UInt8]> = []
    var tokens: [WatchToken] = []
  }

  let node: Node
  /// The session of `grapevine node`; nil if the node exists only for one command.
  let session: NodeSession?
  let output: RequestOutput
  private let subscriptions: Locked<Subscriptions> = Locked(Subscriptions())

  init(_ node: Node, session: NodeSession?, output: RequestOutput) {
    (self.node, self.session, self.output) = (node, session, output)
  }

  /// Whether `listen` or `answer` may still print lines.
  var isSubscribed: Bool { subscriptions.withLock { !$0.tokens.isEmpty } }

  func unsubscribe() { for token in subscriptions.withLock({ $0.tokens }) { token.cancel() } }

  /// Runs a request, and returns the call that completes it; nil if it has already succeeded.
  func start(_ request: Request) throws -> Call? {
    switch request {
    case .set(let key, let value):
      try requireNoHealthCheck(on: key)
      let entry = Entry(key: key, value: value, version: try node.set(key, value))
      session?.output.emit(set: entry, of: node.id)
      output.confirm(SessionLine("set", entry, of: node.id))
    case .delete(let key):
      try requireNoHealthCheck(on: key)
      guard node.entry(of: key, member: node.name) != nil else {
        throw UsageError("this node has no key “\(Argument(key))”")
      }
      let change = SessionLine(deleted: key, version: try node.delete(key), of: node.id)
      session?.output.emit(change)
      output.confirm(change)
    case .leave: session?.leave()
    case .members: try output.print(SessionLine(membersOf: node))
    case .metrics: try output.print(SessionLine(metrics: node.counters))
    case .prometheus: try output.print(SessionLine(prometheusOf: node))
    case .help: try output.print(.help)
    case .show(let name, let key): try show(name, key)
    case .listen(let topic): try listen(to: topic)
    case .answer(let topic, let payload): try answer(topic, with: payload)
    case .broadcast(let topic, let payload):
      return call { [node, size = payload.count] in
        try await node.broadcast(topic, payload, timeout: .seconds(10))
        return SessionLine("broadcast", topic: topic, NumberText.bytes(size), ["size": size])
      }
    case .send(let name, let topic, let payload):
      return call { [node] in
        try await node.send(topic, payload, to: name)
        return SessionLine("sent", topic: topic, "taken by \(ByteText.word(name))", ["name": name])
      }
    case .ask(let topic, let payload):
      return call { [node, output] in
        let answers = try await node.ask(topic, payload)
        for await answer in answers { try output.print(SessionLine("answer", answer)) }
        return SessionLine(asked: answers, on: topic)
      }
    case .reload(let keyFile, let mode): try session?.reload(keyFile: keyFile, mode: mode)
    case .page(let path):
      let response = node.statusPageResponse(for: path)
      try output.write(response.body)
      return { CInt(response.status) }
    case .deliver(let topic, let payload, let timeout):
      return call { try await self.deliver(payload, on: topic, timeout: timeout) }
    case .poll(let topic, let payload, let names, let keys, let timeout):
      return { try await self.poll(payload, on: topic, names: names, keys: keys, timeout: timeout) }
    case .map(let request): return { try await self.run(request) }
    case .reach(let name, let timeout): return { try await self.reach(name, timeout: timeout) }
    case .recover(let timeout): return call { try await self.recover(timeout: timeout) }
    }
    return nil
  }

  /// Returns a call that prints the result of `body`.
  private func call(_ body: @escaping @Sendable () async throws -> SessionLine) -> Call {
    { [output] in
      try output.print(await body())
      return 0
    }
  }

  private func requireNoHealthCheck(on key: String) throws {
    guard session?.options.checks.contains(where: { $0.key == key }) == true else { return }
    throw UsageError("--check decides on the key “\(key)”: make its command fail to delete it")
  }

  private func listen(to topic: String) throws {
    try subscriptions.withLock { [output] subscriptions in
      guard !subscriptions.topics.contains(Array(topic.utf8)) else { return }
      let token = try node.receive(topic) {
        try? output.print(SessionLine("message", $0))
      } onMissed: { count in
        try? output.print(SessionLine(missed: count, on: topic))
      }
      subscriptions.topics.insert(Array(topic.utf8))
      subscriptions.tokens.append(token)
    }
    try output.print(SessionLine("listening", ByteText.word(topic), ["topic": topic]))
  }

  private func answer(_ topic: String, with payload: [UInt8]) throws {
    let token = try node.answer(topic) { [output] question in
      try output.print(SessionLine("question", question))
      return payload
    }
    subscriptions.withLock { $0.tokens.append(token) }
    try output.print(SessionLine("answering", ByteText.word(topic), ["topic": topic]))
  }

  private func show(_ name: String, _ key: String?) throws {
    guard let member = node.member(named: name) else {
      // Member names are untrusted, so escape them for the terminal.
      let names = node.memberSummaries.map { ByteText.word($0.name) }
      throw UsageError("there is no member “\(name)”\(Suggestion.hint(name, among: names))")
    }
    guard let key else { return try output.print(SessionLine(show: member)) }
    guard let entry = node.entry(of: key, member: name) else {
      let keys = member.entries.map { ByteText.word($0.key) }
      throw UsageError("“\(name)” has no key “\(key)”\(Suggestion.hint(key, among: keys))")
    }
    try output.print(SessionLine("show", entry, of: member.id, limit: .max))
  }
}
