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
    interpreter = Interpreter(
      session,
      output: RequestOutput(print: output.emit, confirm: output.emit)
    )
    activity = Locked((MachineClock.now, false))
  }

  /// When the client became idle; `never` while it waits for the node.
  var idleSince: Instant {
    interpreter.hasPendingOutput ? .never : activity.withLock { $0.idleSince }
  }

  /// Whether the client expects a reply, even if the node is leaving.
  var isBusy: Bool { activity.withLock { $0.isBusy } }

  /// Ends a request or the whole connection with an error, which any kind of client can read.
  func refuse(_ reason: String) {
    activity.withLock { $0.idleSince = MachineClock.now }
    _ = send(SessionLine(error: CommandError(reason)).rendered(isJSON: true))
  }

  /// Ends the connection at once, and sends the reason unless that would block.
  func drop(_ reason: String) {
    socket.offer(SessionLine(error: CommandError(reason)).rendered(isJSON: true))
    disconnect()
  }

  private func disconnect() { shutdown(socket.descriptor, CInt(SHUT_RDWR)) }

  /// Blocks until the client is done.
  func run() {
    defer { disconnect() }
    defer { interpreter.executor.unsubscribe() }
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
      if interpreter.executor.isSubscribed { File.wait(on: socket.descriptor) }
    }
    output.queue.flush()
  }

  private var isClosed: Bool { File.wait(on: socket.descriptor, atMost: .zero) }

  /// Executes an instruction; returns false if that was `leave`.
  private func execute(_ line: InputLines.Line) -> Bool {
    output.queue.waitForRoom()
    interpreter.execute(line) { request in
      if case .answer(let topic, _) = request,
        session.options.handlers.contains(where: { $0.topic == topic })
      {
        throw UsageError("--on already answers the topic “\(topic)”")
      }
      session.startup.wait()
      if request == .leave { interpreter.waitForCalls() }
      activity.withLock { $0 = (MachineClock.now, request == .leave) }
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
    let replies = RequestOutput.command(style, write: write) { [self] in reply(.diagnostic, $0) }
    if verb == .values, words.count == 2 {
      let counts = "\(words[1])".split(separator: "/").compactMap { Int($0) }
      return followValues(of: try words[0].text(), after: counts, to: replies)
    }
    let request = try Request(verb, words)
    if let limit = request.clusterTimeout, !session.startup.wait(atMost: limit) || isClosed {
      throw CommandError("the node hasn't joined and run its checks within \(limit.text)")
    }
    let executor = Executor(session.node, session: session, output: replies)
    let call = try executor.start(request)
    if request == .leave { replies.confirm(try waitForLeave()) }
    return startTask(call ?? { 0 })
  }

  /// Sends lists to a watcher, and lists the problems that it reports until it disconnects.
  private func followValues(of key: String, after counts: [Int], to replies: RequestOutput)
    -> Task<Void, Never>
  {
    session.startup.wait()
    let lists = ValueFeed(
      node: session.node,
      key: key,
      isJSON: replies.style == .json,
      settledAt: session.start + session.options.joinTimeout,
      needsPeer: session.hasMissedSeeds,
      previous: (counts.first ?? 0, counts.dropFirst().first ?? 0),
      reportRemoteCount: { [self] in reply(.members, "\($0)") }
    )
    let task = startTask {
      try await lists.follow(replies.write, warn: replies.warn)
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

  /// Starts `call` on the current thread, so that a quick request needs no other.
  private func startTask(_ call: @escaping Executor.Call) -> Task<Void, Never> {
    Task.immediate {
      do { reply(.exit, "\(try await call())") } catch { refuse("\(error)") }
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

  /// The most bytes of replies that are queued for a command; many large answers fit.
  private static var backlogLimit: Int { 64 << 20 }
}
