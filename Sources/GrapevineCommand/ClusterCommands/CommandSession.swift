internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// The node on which one command runs, and the destination of the command's output.
struct CommandSession: Sendable {
  typealias Body = @Sendable (CommandSession) async throws -> CInt

  let node: Node
  let options: CommandOptions
  /// Whether the node exists only for this command, and so is no member that the user means.
  var isTemporary: Bool = true
  var isTerminal: Bool = QueryOutput.standard.isTerminal
  var write: @Sendable ([UInt8]) throws -> Void = { try QueryOutput.standard.write($0) }
  /// Writes to the command's standard error.
  var diagnose: @Sendable (String) -> Void = Diagnostics.relay

  /// Checks the operands of `broadcast`, `ask` or `reach`, and returns the command's work.
  static func body(of command: Subcommand, _ options: CommandOptions) throws -> Body {
    guard command == .reach else {
      let message = try MessageCommand(options, of: command)
      return { try await command == .ask ? message.ask($0) : message.broadcast($0) }
    }
    let name = try options.operandTexts(1...1, of: command)[0]
    return { try await $0.reach(name) }
  }

  /// Joins the cluster as a temporary node, runs `body`, and leaves; returns the exit status.
  ///
  /// The first signal cancels `body`, and a second one exits the process.
  static func run(
    _ options: CommandOptions,
    logSink: any LogSink = WarningSink { Diagnostics.warn($0.text) },
    job: ChildCommand? = nil,
    isCandidate: Bool = false,
    _ body: @escaping Body
  ) throws -> CInt {
    let forwarded = job == nil ? [] : [SIGQUIT, SIGPWR, SIGXCPU, SIGVTALRM, SIGIO]
    let signals = try StopSignals.prepareForNode(also: forwarded)
    let keys = try options.node.keyFile.map(KeyFile.init)
    var options = options
    if options.node.joinAddresses.isEmpty {
      options.node.joinAddresses = [AddressArgument.withPort(":7000")]
    }
    let node = try options.node.start(keys: keys, logSink: logSink)
    if !isCandidate { node.becomeVisitor() }
    let session = CommandSession(node: node, options: options)
    defer { session.node.close() }
    let reloader = keys.map { KeyReloader($0, on: node) }
    return try signals.run(for: job, reload: reloader?.handleSignal) {
      try await session.join(heedsRefusals: isCandidate)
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

  /// Returns the member called `name`, which must not be a temporary node itself.
  ///
  /// - Throws: ``CommandError`` if there is no such member. The error lists the known names.
  func member(named name: String) throws -> Member {
    if let member = node.member(named: name), includes(member) { return member }
    let names = node.memberSummaries.filter { includes($0) && !$0.hasLeft }.map(\.name)
    throw CommandError(missing: "member", name, among: names.map(ByteText.word))
  }

  func includes(_ member: Member) -> Bool { !member.isSelf || !isTemporary }

  func print(_ line: SessionLine) throws {
    try write(Array(line.rendered(isJSON: options.isJSON).utf8))
  }
}
