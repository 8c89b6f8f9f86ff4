internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Runs `grapevine node`: starts a node, prints its events and executes commands from standard
/// input.
///
/// The main thread does all terminal I/O; other threads send it messages through the mailbox. A
/// separate thread waits for signals, so that the node can still leave while a write to standard
/// output is blocked.
final class NodeSession {
  private let options: NodeOptions
  private let node: Node
  private let mailbox: Mailbox<NodeMessage>
  private let start = MachineClock.now
  private var input = InputLines()
  private var isInputOpen = true
  private var isOutputOpen = true
  private var isConnected = false
  private var isLeaving = false
  /// Whether a command has failed while `--fail-on-error` is set.
  private var hasFailed = false
  private var lastConflict: JSON?
  /// The tasks that run the `--on` commands for incoming messages.
  private var handlers: [Task<Void, Never>] = []
  /// The subscribed topics, stored as bytes because nodes compare topics bytewise.
  private var subscribedTopics: Set<[UInt8]> = []

  /// The timestamp of the last printed line.
  ///
  /// It keeps the printed timestamps monotonic if an event arrives late.
  private var lastTime: Instant
  /// The exit status; setting it ends the main loop.
  private var exitStatus: CInt?

  /// Runs a node until it has left.
  ///
  /// - Returns: The exit status.
  /// - Throws: ``CommandError`` if the node can't be started, or ``UsageError`` if the node rejects
  ///   the options.
  static func run(_ options: NodeOptions) throws -> CInt {
    // Make a terminal read from the background fail with EIO instead of stopping the process.
    signal(SIGTTIN, SIG_IGN)
    let signals = StopSignals.prepareForNode()
    let session = try NodeSession(options)
    defer { session.node.close() }
    try session.begin(signals)
    return session.loop()
  }

  private init(_ options: NodeOptions) throws {
    self.options = options
    lastTime = start
    mailbox = try Mailbox()
    node = try options.start()
  }
}

// MARK: Startup and shutdown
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
      handlers.append(try handler.install(on: node, timeout: options.handlerTimeout, mailbox))
    }
    if !options.handlers.isEmpty, options.keyFile == nil {
      let text = "anyone who reaches \(node.address) can run the commands of --on: use --key-file"
      emit(SessionLine("warning", text, ["warning": text]))
    }
    if StandardInput.isTerminal, !options.isJSON { emit(.help) }
    let notices = node.events()
    for member in notices.members where !member.isSelf {
      emit(SessionLine(.joined(member.id), at: node))
      for entry in member.entries { emit(SessionLine("set", entry, of: member.id)) }
    }
    let (node, mailbox, handlers) = (node, mailbox, handlers)
    Task { await node.forward(notices, to: mailbox) }
    _ = try WorkerThread {
      let first = signals.next()
      mailbox.trySend(.signal(first))
      Self.leave(node, mailbox, handlers)
      StopSignals.exitProcess(signals.next())
    }
    let (addresses, timeout) = (options.joinAddresses, options.joinTimeout)
    guard !addresses.isEmpty else { return }
    let joiner = Joiner(node: node, addresses: addresses, timeout: timeout, report: mailbox.send)
    Task { await mailbox.send(.joinEnded(await joiner.run())) }
  }

  /// Switches to the requested shard state, and waits for the change to finish.
  ///
  /// The change finishes immediately, because the node has no peers yet.
  private func applyShardState() {
    let (node, mailbox, state) = (node, mailbox, options.state)
    Task {
      // This can't fail: the options allow only the change from viewer to participant.
      try? await node.changeShardState(to: state)
      await mailbox.send(.stateChanged)
    }
    var file = pollfd(fd: mailbox.readEnd, events: Int16(POLLIN), revents: 0)
    while mailbox.tryReceive() == nil { poll(&file, 1, -1) }
  }

  /// Starts leaving the cluster, and sends the result to the mailbox as a single `left` message.
  private static func leave(
    _ node: Node,
    _ mailbox: Mailbox<NodeMessage>,
    _ handlers: [Task<Void, Never>]
  ) {
    Task {
      let line = await lastLine(leaving: node)
      if !handlers.isEmpty {
        // Closing the node ends the handlers' message streams.
        node.close()
        await node.endHandlers()
        for handler in handlers { await handler.value }
      }
      mailbox.trySend(.left(line))
      Task {
        // Exit even if the main thread is stuck writing to an output that nobody reads.
        try? await Task.sleep(for: .seconds(2))
        _exit(0)
      }
    }
  }

  private static func lastLine(leaving node: Node) async -> SessionLine {
    do {
      return SessionLine(gone: try await node.leave())
    } catch  where error.code == .leaveFailed {
      return SessionLine(gone: LeaveReport(asked: error.members, acknowledged: []))
    } catch {
      return SessionLine(error: error)
    }
  }

  private func leave() {
    guard !isLeaving else { return }
    isLeaving = true
    Self.leave(node, mailbox, handlers)
  }
}

// MARK: Main loop
extension NodeSession {
  private func loop() -> CInt {
    while true {
      var files = [
        pollfd(fd: mailbox.readEnd, events: Int16(POLLIN), revents: 0),
        // poll(2) ignores negative descriptors.
        pollfd(fd: isInputOpen ? STDIN_FILENO : -1, events: Int16(POLLIN), revents: 0),
        // Request no events, so that poll(2) reports only when the output's reader has gone away.
        pollfd(fd: isOutputOpen ? STDOUT_FILENO : -1, events: 0, revents: 0),
      ]
      poll(&files, nfds_t(files.count), -1)
      while let message = mailbox.tryReceive() {
        handle(message)
        if let exitStatus { return exitStatus }
      }
      if files[2].revents != 0 { handleOutputClosed() }
      if files[1].revents != 0 { readInput() }
      if let exitStatus { return exitStatus }
    }
  }

  private func emit(_ line: SessionLine, at time: Instant = MachineClock.now) {
    guard isOutputOpen else { return }
    lastTime = max(lastTime, time)
    let text = line.rendered(after: lastTime.duration(since: start), isJSON: options.isJSON)
    if !StandardOutput.write(text) { handleOutputClosed() }
    guard line.eventName == "error", options.failsOnError else { return }
    hasFailed = true
    leave()
  }

  private func handleOutputClosed() {
    isOutputOpen = false
    leave()
  }

  private func handle(_ message: NodeMessage) {
    let timeout = options.joinTimeout.text
    switch message {
    case .line(let line, let time) where line.eventName == "conflict":
      // Every stream between the two processes reports the same conflict, so skip repeats.
      if line.fields != exchange(&lastConflict, with: line.fields) { emit(line, at: time) }
      if let error = CommandError(nameConflictOf: node) { fail(error) }
    case .line(let line, let time): emit(line, at: time)
    case .connected(let names):
      isConnected = true
      let through = names.map(ByteText.word).joined(separator: ", ")
      emit(SessionLine("connected", "through \(through)", ["through": names]))
    case .waiting(let failures):
      guard !isConnected, !isLeaving else { break }
      emit(SessionLine("waiting", failures, last: ["retrying for \(timeout)"]))
    case .joinEnded(.connected), .joinEnded(.ended), .stateChanged: break
    case .joinEnded(.alone(let failures)):
      let reason = "no other node answers at the --join addresses"
      emit(SessionLine("alone", failures, first: [reason]))
    case .joinEnded(.failed(let failures)):
      guard !isLeaving else { break }
      fail(CommandError(joining: failures, within: options.joinTimeout))
    case .signal(let number):
      isLeaving = true
      let name = StopSignals.name(number)
      let text = "on \(name); a second signal ends the process at once"
      emit(SessionLine("stopping", text, ["signal": name]))
    case .left(let line):
      emit(line)
      exitStatus = exitStatus ?? (hasFailed ? 1 : 0)
    }
  }

  private func fail(_ reason: CommandError) {
    StandardError.write("\(options.program.name): \(reason)\n")
    exitStatus = 1
  }
}

// MARK: Standard input
extension NodeSession {
  private func readInput() {
    switch StandardInput.read() {
    case .bytes(let bytes):
      for line in input.consume(bytes) { execute(line) }
    case .nothing: break
    case .inBackground:
      // Another job is in the foreground. Sleep, or each of its keystrokes would wake this thread.
      MachineClock.sleep(.milliseconds(200))
    case .end where StandardInput.isTerminal:
      // Ctrl-D doesn't close a terminal, so keep reading.
      emit(.help)
    case .end:
      isInputOpen = false
      if let line = input.finish() { execute(line) }
    }
  }

  private func execute(_ line: InputLines.Line) {
    guard !hasFailed else { return }
    do {
      switch line {
      case .tooLong:
        throw UsageError("the line was ignored: it has more than \(InputLines.limit) bytes")
      case .utf16:
        throw UsageError("the input was ignored: it is UTF-16 and must be UTF-8")
      case .complete(let bytes):
        guard let instruction = try Instruction(line: bytes) else { return }
        try execute(instruction)
      }
    } catch {
      emit(SessionLine(error: error))
    }
  }

  private func execute(_ instruction: Instruction) throws {
    let topics = NodeTopics(node: node, mailbox: mailbox)
    switch instruction {
    case .set(let key, let value):
      let version = try node.set(key, value)
      emit(SessionLine("set", Entry(key: key, value: value, version: version), of: node.id))
    case .delete(let key):
      let id = node.id
      guard node.entry(of: key, member: id.name) != nil else {
        throw UsageError("this node has no key “\(key)”")
      }
      emit(SessionLine(deleted: key, version: try node.delete(key), of: id))
    case .members: emit(try SessionLine(membersOf: node))
    case .show(let name, let key): try show(name, key)
    case .listen(let topic):
      if !subscribedTopics.contains(Array(topic.utf8)) { try topics.listen(to: topic) }
      subscribedTopics.insert(Array(topic.utf8))
      emit(SessionLine("listening", ByteText.word(topic), ["topic": topic]))
    case .broadcast(let topic, let payload):
      try node.broadcast(topic, payload)
      let size = payload.count
      emit(SessionLine("broadcast", topic: topic, NumberText.bytes(size), ["size": size]))
    case .send(let name, let topic, let payload): topics.send(topic, payload, to: name)
    case .ask(let topic, let payload): topics.ask(topic, payload)
    case .answer(let topic, let payload):
      try topics.answer(topic, with: payload)
      emit(SessionLine("answering", ByteText.word(topic), ["topic": topic]))
    case .metrics: emit(SessionLine(metrics: node.counters))
    case .prometheus: emit(SessionLine(prometheus: node.metrics))
    case .leave: leave()
    case .help: emit(.help)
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
