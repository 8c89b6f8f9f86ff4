internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Runs a temporary node that joins the cluster for the duration of one command.
struct CommandSession: Sendable {
  let node: Node
  let options: CommandOptions

  /// Joins the cluster, runs `body`, and leaves; returns the exit status.
  ///
  /// The first signal cancels `body`, and a second one exits the process.
  static func run(
    _ options: CommandOptions,
    logSink: (any LogSink)? = nil,
    _ body: @escaping @Sendable (CommandSession) async throws -> CInt
  ) throws -> CInt {
    let signals = StopSignals.prepareForNode()
    let session = CommandSession(node: try options.node.start(logSink: logSink), options: options)
    defer { session.node.close() }
    let (signal, outcome) = (Locked<CInt?>(nil), Locked<Result<CInt, any Error>?>(nil))
    let work = Task {
      try await session.join()
      return try await body(session)
    }
    _ = try WorkerThread {
      let first = signals.next()
      signal.withLock { $0 = first }
      // Stop voting now, since a replacement may start while `body` is still stopping.
      try? session.node.announceLeaving()
      work.cancel()
      StopSignals.exitProcess(signals.next())
    }
    Task {
      let result = await work.result
      _ = try? await session.node.leave()
      outcome.withLockNotifying { $0 = result }
    }
    let result: Result<CInt, any Error> = outcome.wait { $0 }
    if case .failure = result, let signal = signal.withLock({ $0 }) { return 128 + signal }
    return try result.get()
  }

  private func join() async throws {
    let (given, timeout) = (options.node.joinAddresses, options.node.joinTimeout)
    let addresses = given.isEmpty ? [AddressArgument.withPort(":7000")] : given
    let joiner = Joiner(node: node, addresses: addresses, timeout: timeout) { _ in }
    let outcome = await joiner.run(untilFirstAnswer: true)
    try checkNameConflict()
    switch outcome {
    case .connected, .alone: break
    case .failed(let failures): throw CommandError(joining: failures, within: timeout)
    case .ended: throw CancellationError()
    }
  }

  /// Throws if this node has lost its name to another process.
  func checkNameConflict() throws {
    if let error = CommandError(nameConflictOf: node) { throw error }
  }

  /// Returns the member called `name`, which must not be this node.
  ///
  /// - Throws: ``CommandError`` if there is no such member. The error lists the known names.
  func member(named name: String) throws -> Member {
    if let member = node.member(named: name), !member.isSelf { return member }
    let names = node.memberSummaries.filter { !$0.isSelf && !$0.hasLeft }.map(\.name)
    throw CommandError(missing: "member", name, among: names.map(ByteText.word))
  }

  /// Renders a line as text, or as JSON with `--json`.
  func rendered(_ line: SessionLine) -> String {
    guard !options.isJSON else {
      return line.fields.withCommonFields(event: line.eventName).printableLine + "\n"
    }
    return ([line.text] + line.details).map { "\($0)\n" }.joined()
  }

  func print(_ line: SessionLine) throws {
    try QueryOutput.standard.write(Array(rendered(line).utf8))
  }
}
