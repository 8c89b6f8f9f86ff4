internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Serves one client of the control socket: a command's request, or any number of instructions.
final class ControlConnection: Sendable {
  private let socket: File
  private let session: NodeSession
  private let server: ControlServer
  private let output: SessionOutput
  private let interpreter: Interpreter
  private let activity: Locked<(idleSince: Instant, isBusy: Bool)>

  init(_ socket: File, _ session: NodeSession, server: ControlServer) {
    (self.socket, self.session, self.server) = (socket, session, server)
    output = SessionOutput(since: session.start, isJSON: true, socket: socket)
    interpreter = Self.makeInterpreter(session, print: output.emit)
    activity = Locked((MachineClock.now, false))
  }

  /// Since when the node has been waiting for the client; `never` while the client waits.
  var idleSince: Instant { interpreter.isAwaited ? .never : activity.withLock { $0.idleSince } }

  /// Whether the client expects a reply, even if the node is leaving.
  var isBusy: Bool { activity.withLock { $0.isBusy } }

  /// Ends a request or the whole connection with an error, which any kind of client can read.
  func refuse(_ reason: String) {
    activity.withLock { $0.idleSince = MachineClock.now }
    _ = send(SessionLine(error: CommandError(reason)).rendered(isJSON: true))
  }

  /// Ends the connection at once, with a reason if the client has room for it.
  func drop(_ reason: String) {
    socket.offer(SessionLine(error: CommandError(reason)).rendered(isJSON: true))
    disconnect()
  }

  private func disconnect() { shutdown(socket.descriptor, CInt(SHUT_RDWR)) }

  /// Blocks until the client is done.
  func run() {
    defer { disconnect() }
    defer { interpreter.unsubscribe() }
    var input = InputLines()
    while let bytes = socket.read() {
      for line in input.consume(bytes) {
        if let request = ControlLine(line) { return serve(request) }
        guard execute(line) else { return output.queue.flush() }
      }
    }
    // A client that was dropped or killed may not have finished its line.
    guard !isClosed else { return }
    if input.finish().map({ execute($0) }) != false {
      interpreter.waitForCalls()
      if interpreter.isSubscribed { File.wait(on: socket.descriptor) }
    }
    output.queue.flush()
  }

  private var isClosed: Bool { File.wait(on: socket.descriptor, atMost: .zero) }

  private static func makeInterpreter(
    _ session: NodeSession,
    print: @escaping @Sendable (SessionLine) -> Void
  ) -> Interpreter {
    Interpreter(session) { line in
      if ["set", "deleted"].contains(line.eventName) { session.output.emit(line) }
      print(line)
    }
  }

  /// Executes an instruction; returns false if that was `leave`.
  private func execute(_ line: InputLines.Line) -> Bool {
    output.queue.waitForRoom()
    interpreter.execute(line) { instruction in
      if case .answer(let topic, _) = instruction,
        session.options.handlers.contains(where: { $0.topic == topic })
      {
        throw UsageError("--on already answers the topic “\(topic)”")
      }
      session.startup.wait()
      if instruction == .leave { interpreter.waitForCalls() }
      activity.withLock { $0 = (MachineClock.now, instruction == .leave) }
    }
    if isBusy { output.finish(with: try? waitForLeave()) }
    return !isBusy
  }

  private func waitForLeave() throws -> SessionLine {
    defer { server.removeFile() }
    return try session.waitForEnd()
  }
}

// MARK: Requests of commands
extension ControlConnection {
  private func serve(_ request: ControlLine) {
    activity.withLock { $0 = (.never, true) }
    var task: Task<Void, Never>?
    do {
      let style = ControlLine.Style(rawValue: "\(request.words[0])") ?? .pipe
      task = try start(request.verb, Array(request.words.dropFirst()), style)
    } catch {
      refuse("\(error)")
    }
    // The client closes the connection after the last reply, or when it is interrupted.
    File.wait(on: socket.descriptor)
    task?.cancel()
  }

  /// Answers a request, or returns the task that will.
  private func start(_ verb: ControlLine.Verb, _ words: [Argument], _ style: ControlLine.Style)
    throws -> Task<Void, Never>?
  {
    // A client that has given up must not have an effect later.
    guard !isClosed else { return nil }
    let print: @Sendable (SessionLine) -> Void = { [self] line in
      if style == .json { try? write(Array(line.rendered(isJSON: true).utf8)) }
    }
    let interpreter = Self.makeInterpreter(session, print: print)
    var status = 0
    switch (verb, words.count) {
    case (.set, 2):
      try interpreter.execute(.set(key: words[0].text(), value: words[1].bytes))
    case (.delete, 1): try interpreter.execute(.delete(key: words[0].text()))
    case (.reload, 2): try session.reload(keyFile: words[0].text(), mode: words[1].text())
    case (.leave, 0):
      session.leave()
      print(try waitForLeave())
    case (.page, 1):
      let response = session.node.statusPageResponse(for: try words[0].text())
      try write(response.body)
      status = response.status
    case (.values, 2):
      return followValues(
        of: try words[0].text(),
        after: "\(words[1])".split(separator: "/").compactMap { Int($0) },
        isJSON: style == .json
      )
    case (.broadcast, _): return try start(Subcommand.broadcast, words, style)
    case (.ask, _): return try start(Subcommand.ask, words, style)
    case (.reach, _): return try start(Subcommand.reach, words, style)
    default: throw CommandError("the node doesn't understand the request “\(verb)”")
    }
    reply(.exit, "\(status)")
    return nil
  }

  private func start(_ command: Subcommand, _ words: [Argument], _ style: ControlLine.Style) throws
    -> Task<Void, Never>
  {
    var options = try CommandOptions(words, of: command)
    guard options.operands.isEmpty, options.trailing.count == (command == .reach ? 1 : 2) else {
      throw command.usageError
    }
    guard session.startup.wait(atMost: options.timeout), !isClosed else {
      throw CommandError("the node hasn't joined and run its checks within \(options.timeout.text)")
    }
    options.isJSON = style == .json
    let body = try CommandSession.body(of: command, options)
    let client = CommandSession(
      node: session.node,
      options: options,
      isTemporary: false,
      isTerminal: style == .terminal,
      write: write,
      diagnose: { [self] in reply(.diagnostic, $0) }
    )
    return startTask { try await body(client) }
  }

  /// Sends lists to a watcher, and shows its problems until it stops sending.
  private func followValues(of key: String, after counts: [Int], isJSON: Bool) -> Task<Void, Never>
  {
    session.startup.wait()
    let lists = ValueFeed(
      node: session.node,
      key: key,
      isJSON: isJSON,
      settledAt: session.start + session.options.joinTimeout,
      needsPeer: session.hasMissedSeeds,
      previous: (counts.first ?? 0, counts.dropFirst().first ?? 0),
      reportRemoteCount: { [self] in reply(.members, "\($0)") }
    )
    let task = startTask { [self] in
      try await lists.follow(write) { [self] in
        reply(.diagnostic, "\(Diagnostics.warningPrefix)\($0)\n")
      }
      return 0
    }
    let health = CommandHealth("watch", key, cure: "mend the watcher's command", on: session.node)
    var input = InputLines()
    while let bytes = socket.read() {
      for line in input.consume(bytes).compactMap(ControlLine.init) where line.verb == .problem {
        health.show(line.words[0] == "" ? nil : "\(line.words[0])")
      }
    }
    return task
  }

  private func startTask(_ body: @escaping @Sendable () async throws -> CInt) -> Task<Void, Never> {
    Task {
      do { reply(.exit, "\(try await body())") } catch { refuse("\(error)") }
    }
  }

  /// Sends a piece of output; drops a client that is too far behind, and then throws.
  private func write(_ bytes: [UInt8]) throws {
    let lines = stride(from: 0, through: bytes.count, by: ControlLine.partSize).map { start in
      let part = Argument(bytes: bytes[start...].prefix(ControlLine.partSize))
      return ControlLine(part.bytes.count < ControlLine.partSize ? .output : .part, [part]).text
    }
    guard send(lines.joined()) else { throw CancellationError() }
  }

  private func reply(_ verb: ControlLine.Verb, _ text: String) {
    if verb == .exit { activity.withLock { $0.idleSince = MachineClock.now } }
    _ = send(ControlLine(verb, [Argument(text)]).text)
  }

  private func send(_ text: String) -> Bool {
    guard output.queue.append(text, sizeLimit: Self.backlogLimit) else {
      disconnect()
      return false
    }
    return true
  }

  /// The bytes of replies that may wait for a command, which is enough for many large answers.
  private static var backlogLimit: Int { 64 << 20 }
}
