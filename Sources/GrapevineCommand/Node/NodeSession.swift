internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Runs `grapevine node`: starts a node and its helpers, prints its events, and stops it.
///
/// Signals, standard input, the output and each client of the control socket have their own
/// threads, so that none of them can block another.
final class NodeSession: Sendable {
  private struct State {
    var isConnected: Bool = false
    /// Whether no join address has answered, although the node was given some.
    var hasMissedSeeds: Bool = false
    var isLeaving: Bool = false
    /// Whether an instruction has failed while `--fail-on-error` is set.
    var hasFailed: Bool = false
    /// The tasks that run the `--on` commands for incoming messages.
    var handlers: [Task<Void, Never>] = []
    /// The last line, or the reason why the node can't continue.
    var end: Result<SessionLine, CommandError>?
  }

  let options: NodeOptions
  let node: Node
  let output: SessionOutput
  let startup: Startup
  let start: Instant = MachineClock.now
  private let keys: KeyReloader?
  private let state: Locked<State> = Locked(State())

  /// Runs a node until it has left.
  ///
  /// - Returns: The exit status.
  /// - Throws: ``CommandError`` if the node can't be started or can't join, or ``UsageError`` if
  ///   the node rejects the options.
  static func run(_ options: NodeOptions) throws -> CInt {
    let signals = try StopSignals.prepareForNode()
    if let path = options.controlPath { setenv("GRAPEVINE_CONTROL", path, 1) }
    let control = try options.controlPath.map(ControlServer.init)
    defer { control?.close() }
    let session = try NodeSession(options)
    defer { session.output.queue.flush() }
    defer { session.node.close() }
    try session.begin(signals)
    try control?.serve(session)
    let line = try session.waitForEnd()
    control?.removeFile()
    session.state.wait { $0.handlers.isEmpty ? () : nil }
    session.output.finish(with: line)
    return session.hasFailed ? 1 : 0
  }

  private init(_ options: NodeOptions) throws {
    self.options = options
    startup = Startup(checkCount: options.checks.count)
    output = SessionOutput(since: start, isJSON: options.isJSON, hidesValues: options.hidesValues)
    let file = try options.keyFile.map(KeyFile.init)
    node = try options.start(keys: file, logSink: WarningSink(emit: output.emit)) { [startup] _ in
      startup.isReady
    }
    keys = file.map { [node] in KeyReloader($0, on: node) }
  }

  var hasFailed: Bool { state.withLock { $0.hasFailed } }
  var hasMissedSeeds: Bool { state.withLock { $0.hasMissedSeeds } }

  /// Blocks until the node has stopped, and returns its last line; handlers may still run.
  func waitForEnd() throws -> SessionLine { try state.wait { $0.end }.get() }

  /// Reads the key file again, unless the caller expects other options; empty ones match any.
  func reload(keyFile: String, mode: String) throws {
    let settings: [(option: String, wanted: String, actual: String?)] = [
      ("--key-file", ValueText.path(keyFile) ?? "", options.keyFile),
      ("--encryption", mode, options.sealingMode.rawValue),
    ]
    for (option, wanted, actual) in settings where !wanted.isEmpty && wanted != actual {
      let state = actual.map { "with \(option) \(Argument($0))" } ?? "without \(option)"
      throw CommandError("the node runs \(state): restart it to use \(Argument(wanted))")
    }
    try keys?.reload()
  }

  /// Prints a line; with `--fail-on-error`, an error makes the node leave.
  func emit(_ line: SessionLine) {
    output.emit(line)
    guard line.eventName == "error", options.failsOnError else { return }
    state.withLock { $0.hasFailed = true }
    leave()
  }
}

// MARK: Starting
extension NodeSession {
  private func begin(_ signals: StopSignals) throws {
    do throws(NodeError) {
      try node.update(options.initialKeys.map { .set(key: $0.key, value: $0.value) })
    } catch {
      throw UsageError("--set: \(error)")
    }
    if options.state != .viewer { applyShardState() }
    emit(SessionLine(started: node, options))
    for handler in options.handlers {
      let task = try handler.install(on: node, timeout: options.handlerTimeout, output)
      state.withLock { $0.handlers.append(task) }
    }
    if !options.handlers.isEmpty, node.sealingMode != .require, node.admitsOtherHosts {
      let option = keys == nil ? "--key-file" : "--encryption require"
      let text = "anyone who reaches \(node.address) can run the commands of --on: use \(option)"
      emit(SessionLine(warning: text))
    }
    if StandardInput.isTerminal, !options.isJSON { emit(.help) }
    let notices = node.events()
    for member in notices.members where !member.isSelf {
      emit(SessionLine(.joined(member.id), at: node))
      for entry in member.entries { output.emit(set: entry, of: member.id) }
    }
    Task { await follow(notices) }
    Task { await KeptMaps.follow(on: node) }
    try signals.handle(reload: keys?.handleSignal) { [self] number in
      let name = StopSignals.name(number)
      let text = "on \(name); a second signal ends the process at once"
      emit(SessionLine("stopping", text, ["signal": name]))
      leave()
    }
    try NativeThread.start(name: "input", readInput)
    // A service must outlive its logger, but a node in a pipeline ends with its reader.
    if options.controlPath == nil {
      try NativeThread.start(name: "reader") { if File.wait(on: STDOUT_FILENO) { self.leave() } }
    }
    for check in options.checks { Task { await check.run(in: self) } }
    guard !options.joinAddresses.isEmpty else { return startup.finishJoin() }
    Task { await join() }
  }

  /// Switches to the requested shard state, which takes no time because the node has no peers yet.
  private func applyShardState() {
    let isDone = Locked(false)
    Task {
      // This can't fail: the options allow only the change from viewer to participant.
      try? await node.changeShardState(to: options.state)
      isDone.withLockNotifying { $0 = true }
    }
    isDone.wait { $0 ? () : nil }
  }

  private func join() async {
    let (addresses, timeout) = (options.joinAddresses, options.joinTimeout)
    let joiner = Joiner(node: node, addresses: addresses, timeout: timeout, report: handle)
    switch options.stopsInMinority ? await joiner.wait() : await joiner.run() {
    case .connected: startup.finishJoin()
    case .ended: break
    case .alone(let failures):
      state.withLock { $0.hasMissedSeeds = !failures.isEmpty }
      if !failures.isEmpty { node.listAsAlone(failures) }
      emit(SessionLine("alone", failures, first: ["no other node answers at the --join addresses"]))
      startup.finishJoin()
    case .failed(let failures):
      guard !state.withLock({ $0.isLeaving }) else { return }
      end(with: .failure(CommandError(joining: failures, within: timeout)))
    }
  }

  private func handle(_ progress: Joiner.Progress) {
    switch progress {
    case .connected(let names):
      state.withLock { $0.isConnected = true }
      let through = names.map(ByteText.word).joined(separator: ", ")
      emit(SessionLine("connected", "through \(through)", ["through": names]))
    case .accepted:
      Task {
        // The first node that answers may have just started itself.
        try await Task.sleep(for: Node.joinGracePeriod)
        startup.finishJoin()
      }
    case .waiting(let failures):
      guard state.withLock({ !$0.isConnected && !$0.isLeaving }) else { return }
      emit(SessionLine("waiting", failures, last: ["retrying for \(options.joinTimeout.text)"]))
    case .waitingForName:
      emit(SessionLine("waiting", [], first: ["a process with this name is still leaving"]))
    case .unreached(let failures): emit(SessionLine("unreached", failures))
    }
  }

  private func follow(_ notices: EventStream) async {
    var lastConflict: JSON?
    for await notice in notices {
      switch notice {
      case .missed(let count, _): emit(SessionLine(droppedCount: count))
      case .event(.keySet(let id, let entry)): output.emit(set: entry, of: id)
      case .event(let event):
        let line = SessionLine(event, at: node)
        guard case .nameConflict = event else {
          emit(line)
          continue
        }
        // Every stream between the two processes reports the same conflict, so skip repeats.
        if line.fields != exchange(&lastConflict, with: line.fields) { emit(line) }
        if let error = CommandError(nameConflictOf: node) { end(with: .failure(error)) }
      }
    }
  }
}

// MARK: Stopping
extension NodeSession {
  /// Starts to leave the cluster.
  func leave() {
    guard !state.withLock({ exchange(&$0.isLeaving, with: true) }) else { return }
    // Take the keys out of all views now, because a silent member can delay the leave itself.
    if !node.localMember.entries.isEmpty { try? node.announceLeaving() }
    Task {
      let line = await lastLine()
      // Closing the node ends the handlers' message streams.
      node.close()
      end(with: .success(line))
      await node.endHandlers()
      for handler in state.withLock({ $0.handlers }) { await handler.value }
      state.withLockNotifying { $0.handlers = [] }
    }
    ServiceManager.notify("STOPPING=1")
  }

  private func lastLine() async -> SessionLine {
    do {
      return SessionLine(gone: try await node.leave())
    } catch  where error.code == .leaveFailed {
      return SessionLine(gone: LeaveReport(asked: error.members, acknowledged: []))
    } catch {
      state.withLock { $0.hasFailed = options.failsOnError }
      return SessionLine(error: error)
    }
  }

  private func end(with result: Result<SessionLine, CommandError>) {
    state.withLockNotifying { $0.end = $0.end ?? result }
  }
}
