internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// A temporary node, which joins the cluster for one command.
struct CommandSession: Sendable {
  let node: Node
  let options: CommandOptions

  /// Joins the cluster as a temporary node, runs `body`, and leaves; returns the exit status.
  ///
  /// The first signal cancels `body`, and a second one exits the process.
  static func run(
    _ options: CommandOptions,
    logSink: any LogSink = WarningSink { Diagnostics.warn($0.text) },
    job: ChildCommand? = nil,
    isCandidate: Bool = false,
    _ body: @escaping @Sendable (CommandSession) async throws -> CInt
  ) throws -> CInt {
    let forwarded = job == nil ? [] : [SIGQUIT, SIGPWR, SIGXCPU, SIGVTALRM, SIGIO]
    let signals = try StopSignals.prepareForNode(also: forwarded)
    let keys = try options.node.keyFile.map(KeyFile.init)
    var options = options
    if options.node.joinAddresses.isEmpty {
      options.node.joinAddresses = [AddressArgument.withPort(":7000")]
    }
    let node = try options.node.start(keys: keys, logSink: logSink)
    // A rollout must not replace the leader with candidates that haven't found the cluster.
    if isCandidate { node.awaitWork(hasStarted: false) } else { node.becomeVisitor() }
    let session = CommandSession(node: node, options: options)
    defer { session.node.close() }
    let reloader = keys.map { KeyReloader($0, on: node) }
    return try signals.run(for: job, reload: reloader?.handleSignal) {
      try await session.join(heedsRefusals: isCandidate)
      if isCandidate { node.awaitWork(hasStarted: true) }
      return try await body(session)
    } willStop: {
      // Stop voting now, since a replacement may start while `body` is still stopping.
      try? session.node.announceLeaving()
    } finally: {
      _ = try? await session.node.leave()
    }
  }

  private func join(heedsRefusals: Bool) async throws {
    let (addresses, timeout) = (options.node.joinAddresses, options.node.joinTimeout)
    var joiner = Joiner(node: node, addresses: addresses, timeout: timeout) { _ in }
    joiner.heedsRefusals = heedsRefusals
    let outcome =
      options.node.stopsInMinority ? await joiner.wait() : await joiner.run(untilFirstAnswer: true)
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
}
