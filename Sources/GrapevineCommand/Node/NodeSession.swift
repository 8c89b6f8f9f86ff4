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
  private var listened: Set<[UInt8]> = []

  /// The timestamp of the last printed line, used to keep timestamps monotonic if an event arrives
  /// late.
  private var lastTime: Instant
  /// The exit status; setting it ends the main loop.
  private var status: CInt?

  /// Runs a node until it has left.
  ///
  /// - Returns: The exit status.
  /// - Throws: ``CommandError`` if the node can't be started, or ``UsageError`` if the node rejects
  ///   the options.
  static func run(_ options: NodeOptions) throws -> CInt {
    // Make a terminal read from the background fail with EIO instead of stopping the process.
    signal(SIGTTIN, SIG_IGN)
    let signals = StopSignals.beginningNode()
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
      try node.update(options.settings.map { .set(key: $0.key, value: $0.value) })
    } catch {
      throw UsageError("--set: \(error)")
    }
    if options.state != .viewer { changeState() }
    tell(SessionLine(started: node, options))
    for handler in options.handlers {
      handlers.append(try handler.install(on: node, timeout: options.handlerTimeout, mailbox))
    }
    if !options.handlers.isEmpty, options.keyFile == nil {
      let text = "anyone who reaches \(node.address) can run the commands of --on: use --key-file"
      tell(SessionLine("warning", text, ["warning": text]))
    }
    if StandardInput.isTerminal, !options.isJSON { tell(.help) }
    let notices = node.events()
    for member in notices.members where !member.isSelf {
      tell(SessionLine(.joined(member.id), at: node))
      for entry in member.entries { tell(SessionLine("set", entry, of: member.id)) }
    }
    let (node, mailbox, handlers) = (node, mailbox, handlers)
    Task { await node.report(notices, to: mailbox) }
    _ = try WorkerThread {
      let first = signals.next()
      mailbox.postIfRoom(.signal(first))
      Self.leave(node, mailbox, handlers)
      StopSignals.end(signals.next())
    }
    let (addresses, limit) = (options.joins, options.joinTimeout)
    guard !addresses.isEmpty else { return }
    let joining = Joining(node: node, addresses: addresses, limit: limit, report: mailbox.send)
    Task { await mailbox.send(.joinEnded(await joining.run())) }
  }

  /// Switches to the requested shard state and waits, which is immediate because the node is still
  /// alone.
  private func changeState() {
    let (node, mailbox, state) = (node, mailbox, options.state)
    Task {
      // This can't fail: the options allow only the change from viewer to participant.
      try? await node.changeShardState(to: state)
      await mailbox.send(.stateChanged)
    }
    var file = pollfd(fd: mailbox.readEnd, events: Int16(POLLIN), revents: 0)
    while mailbox.take() == nil { poll(&file, 1, -1) }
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
      mailbox.postIfRoom(.left(line))
      Task {
        // Exit even if the main thread is stuck writing to an output that nobody reads.
        try? await Task.sleep(for: .seconds(2))
        _exit(0)
      }
    }
  }

  private static func lastLine(leaving node: Node) async -> SessionLine {
    do {
      return SessionLine(gone: try await node.leaveInTime())
    } catch let error as NodeError where error.code == .leaveFailed {
      return SessionLine(gone: LeaveReport(asked: error.members, acknowledged: []))
    } catch {
      guard (error as? NodeError)?.code == .cancelled else { return SessionLine(error: error) }
      // The timeout error doesn't say which members were notified.
      let text = "acknowledged by no member within \(Node.leaveLimit.text)"
      return SessionLine("gone", text, ["asked": JSON.null, "acknowledged": JSON.array([])])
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
        // With no events requested, poll(2) reports only that the reader has gone away.
        pollfd(fd: isOutputOpen ? STDOUT_FILENO : -1, events: 0, revents: 0),
      ]
      poll(&files, nfds_t(files.count), -1)
      while let message = mailbox.take() {
        handle(message)
        if let status { return status }
      }
      if files[2].revents != 0 { outputHasEnded() }
      if files[1].revents != 0 { read() }
      if let status { return status }
    }
  }

  private func tell(_ line: SessionLine, at time: Instant = MachineClock.now) {
    guard isOutputOpen else { return }
    lastTime = max(lastTime, time)
    let text = line.rendered(after: lastTime.passed(since: start), isJSON: options.isJSON)
    if !StandardOutput.write(text) { outputHasEnded() }
    guard line.verb == "error", options.failsOnError else { return }
    hasFailed = true
    leave()
  }

  private func outputHasEnded() {
    isOutputOpen = false
    leave()
  }

  private func handle(_ message: NodeMessage) {
    let limit = options.joinTimeout.text
    switch message {
    case .line(let line, let time) where line.verb == "conflict":
      // Every stream between the two processes reports the same conflict, so skip repeats.
      if line.fields != exchange(&lastConflict, with: line.fields) { tell(line, at: time) }
      if let error = CommandError(nameOf: node) { fail(error) }
    case .line(let line, let time): tell(line, at: time)
    case .connected(let names):
      isConnected = true
      let through = names.map(ByteText.word).joined(separator: ", ")
      tell(SessionLine("connected", "through \(through)", ["through": names]))
    case .waiting(let failures):
      guard !isConnected, !isLeaving else { break }
      tell(SessionLine("waiting", failures, last: ["retrying for \(limit)"]))
    case .joinEnded(.connected), .joinEnded(.ended), .stateChanged: break
    case .joinEnded(.alone(let failures)):
      let reason = "no other node answers at the --join addresses"
      tell(SessionLine("alone", failures, first: [reason]))
    case .joinEnded(.failed(let failures)):
      guard !isLeaving else { break }
      fail(CommandError(joining: failures, within: options.joinTimeout))
    case .signal(let number):
      isLeaving = true
      let name = StopSignals.name(number)
      let text = "on \(name); a second signal ends the process at once"
      tell(SessionLine("stopping", text, ["signal": name]))
    case .left(let line):
      tell(line)
      status = status ?? (hasFailed ? 1 : 0)
    }
  }

  private func fail(_ reason: CommandError) {
    StandardError.write("\(options.program.name): \(reason)\n")
    status = 1
  }
}

// MARK: Standard input
extension NodeSession {
  private func read() {
    switch StandardInput.read() {
    case .bytes(let bytes):
      for line in input.take(bytes) { obey(line) }
    case .nothing: break
    case .notForThisProcess:
      // Another job is in the foreground. Sleep, or each of its keystrokes would wake this thread.
      MachineClock.sleep(.milliseconds(200))
    case .end where StandardInput.isTerminal:
      // Ctrl-D doesn't close a terminal, so keep reading.
      tell(.help)
    case .end:
      isInputOpen = false
      if let line = input.finish() { obey(line) }
    }
  }

  private func obey(_ line: InputLines.Line) {
    guard !hasFailed else { return }
    do {
      switch line {
      case .tooLong:
        throw UsageError("the line was ignored: it has more than \(InputLines.limit) bytes")
      case .utf16:
        throw UsageError("the input was ignored: it is UTF-16 and must be UTF-8")
      case .whole(let bytes):
        guard let instruction = try Instruction(line: bytes) else { return }
        try obey(instruction)
      }
    } catch {
      tell(SessionLine(error: error))
    }
  }

  private func obey(_ instruction: Instruction) throws {
    let topics = NodeTopics(node: node, mailbox: mailbox)
    switch instruction {
    case .set(let key, let value):
      let version = try node.set(key, value)
      tell(SessionLine("set", Entry(key: key, value: value, version: version), of: node.id))
    case .delete(let key):
      let id = node.id
      guard node.entry(of: key, member: id.name) != nil else {
        throw UsageError("this node has no key “\(key)”")
      }
      tell(SessionLine(deleted: key, version: try node.delete(key), of: id))
    case .members: tell(try SessionLine(membersOf: node))
    case .show(let name, let key): try show(name, key)
    case .listen(let topic):
      if !listened.contains(Array(topic.utf8)) { try topics.listen(to: topic) }
      listened.insert(Array(topic.utf8))
      tell(SessionLine("listening", ByteText.word(topic), ["topic": topic]))
    case .broadcast(let topic, let payload):
      try node.broadcast(topic, payload)
      let size = payload.count
      tell(SessionLine("broadcast", topic: topic, NumberText.bytes(size), ["size": size]))
    case .send(let name, let topic, let payload): topics.send(topic, payload, to: name)
    case .ask(let topic, let payload): topics.ask(topic, payload)
    case .answer(let topic, let payload):
      try topics.answer(topic, with: payload)
      tell(SessionLine("answering", ByteText.word(topic), ["topic": topic]))
    case .metrics: tell(SessionLine(metrics: node.counters))
    case .prometheus: tell(SessionLine(prometheus: node.metrics))
    case .leave: leave()
    case .help: tell(.help)
    }
  }

  private func show(_ name: String, _ key: String?) throws {
    guard let member = node.member(named: name) else {
      // Member names are untrusted, so escape them for the terminal.
      let names = node.memberSummaries.map { ByteText.word($0.name) }
      throw UsageError("there is no member “\(name)”\(Suggestion.hint(name, among: names))")
    }
    guard let key else { return tell(SessionLine(show: member)) }
    guard let entry = node.entry(of: key, member: name) else {
      let keys = member.entries.map { ByteText.word($0.key) }
      throw UsageError("“\(name)” has no key “\(key)”\(Suggestion.hint(key, among: keys))")
    }
    tell(SessionLine("show", entry, of: member.id, limit: .max))
  }
}
