internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// `grapevine watch --key`: runs a command with a key's values, at the start and after changes.
struct WatchCommand: Sendable {
  private let options: CommandOptions
  private let command: ChildCommand
  /// The latest list; `wakeUps` has an element whenever it may need a run.
  private let latest: Locked<[UInt8]?> = Locked(nil)
  private let wakeUps: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
    AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
  /// The command's current problem, and the connection to the node that lists it.
  private let health: Locked<(problem: String?, node: File?)> = Locked((nil, nil))

  /// The pause before a failed run is repeated, which doubles with each failure.
  private static let retryDelays: ClosedRange<Duration> = .seconds(1) ... .seconds(30)
  /// How long a run lasts until the first warning; each further one comes after twice the time.
  private static let stuckTime: Duration = .seconds(10)
  /// The pause between attempts to reach a node that is restarting.
  private static let reconnectDelay: Duration = .milliseconds(250)

  init(_ options: CommandOptions) throws {
    guard options.keys.count == 1, !options.keys[0].contains("="), !options.trailing.isEmpty,
      options.operands.isEmpty
    else {
      throw UsageError(
        "watch takes one --key without a value, no HOST:PORT, and a command after --, as in: "
          + "grapevine watch --join web-1:7000 --key service/web -- ./update"
      )
    }
    self.options = options
    var command = ChildCommand(commandLine: options.trailing, stopTimeout: options.stopTimeout)
    command.inheritedFiles = ChildCommand.openFiles()
    self.command = command
  }

  func run() throws -> CInt {
    guard command.checkExecutable() else { return ChildCommand.notFoundStatus }
    try NativeThread.start(name: "reader") {
      // The relay hides a closed pipe from the command, so end as any filter in a pipeline does.
      if File.wait(on: STDOUT_FILENO) { kill(getpid(), SIGTERM) }
    }
    guard let client = options.controlClient else { return try CommandSession.run(options, watch) }
    return try StopSignals.prepareForNode().run {
      let failure = Locked<(any Error)?>(nil)
      try NativeThread.start(name: "control") {
        do { try follow(client) } catch { failure.withLock { $0 = error } }
        wakeUps.continuation.finish()
      }
      await runCommands()
      if let error = failure.withLock({ $0 }) { throw error }
      return 0
    }
  }

  private func watch(_ session: CommandSession) async throws -> CInt {
    let settledAt = MachineClock.now + options.node.joinTimeout
    async let _: Void = runCommands()
    try await ValueFeed(
      node: session.node,
      key: options.keys[0],
      isJSON: options.isJSON,
      settledAt: settledAt,
      needsPeer: session.node.liveMemberCount == 1
    )
    .follow(update, warn: Diagnostics.warn)
    try session.checkNameConflict()
    return 0
  }

  /// Reads lists from the local node, across its restarts.
  private func follow(_ client: ControlClient) throws {
    let remoteCount = Locked(0)
    var (client, hasWarned) = (client, false)
    client.recordMembers = { count in remoteCount.withLock { $0 = count } }
    while true {
      do {
        let count = latest.withLock { $0 }?.count { $0 == UInt8(ascii: "\n") } ?? 0
        let previous = "\(count)/\(remoteCount.withLock { $0 })"
        let request = ControlLine(.values, [Argument(options.keys[0]), Argument(previous)])
        let socket = try client.send(request)
        defer { health.withLock { $0.node = nil } }
        _ = try client.readReplies(on: socket, timeout: nil) { list in
          hasWarned = false
          updateHealth { $0.node = socket }
          update(list)
        }
      } catch let error as ControlClient.Unavailable {
        if !exchange(&hasWarned, with: true) { Diagnostics.warn("\(error); retrying") }
      }
      MachineClock.sleep(Self.reconnectDelay)
    }
  }

  private func update(_ list: [UInt8]) {
    latest.withLock { $0 = list }
    wakeUps.continuation.yield()
  }

  /// Runs the command whenever the latest list isn't the one that it last succeeded with.
  private func runCommands() async {
    var (applied, delay): ([UInt8]?, Duration) = (nil, Self.retryDelays.lowerBound)
    var retry: Task<Void, any Error>?
    for await _ in wakeUps.stream {
      guard let list = latest.withLock({ $0 }), list != applied else { continue }
      retry?.cancel()
      do {
        let outcome = try await runCommand(on: list)
        let status = outcome.status
        guard status == 0 else { throw CommandError("the command exited with status \(status)") }
        report(outcome.warning)
        (applied, delay) = (list, Self.retryDelays.lowerBound)
      } catch {
        guard !Task.isCancelled else { return }
        report("\(error); it runs again in \(delay.text)")
        retry = Task { [delay] in
          try await Task.sleep(for: delay)
          wakeUps.continuation.yield()
        }
        (applied, delay) = (nil, min(delay * 2, Self.retryDelays.upperBound))
      }
    }
  }

  /// Runs the command once, and warns for as long as it is stuck.
  private func runCommand(on list: [UInt8]) async throws -> ChildCommand.Outcome {
    async let _: Void = {
      var (time, pause): (Duration, Duration) = (.zero, Self.stuckTime)
      while (try? await Task.sleep(for: pause)) != nil {
        time += pause
        pause = time
        report("the command has run for over \(time.text), and holds up later lists")
      }
    }()
    return try await command.run(input: list)
  }

  /// Prints a problem and shows it on the node; nil clears it.
  private func report(_ problem: String?) {
    problem.map(Diagnostics.warn)
    updateHealth { $0.problem = problem }
  }

  private func updateHealth(_ change: (inout (problem: String?, node: File?)) -> Void) {
    health.withLock { health in
      change(&health)
      health.node?.offer(ControlLine(.problem, [Argument(health.problem ?? "")]).text)
    }
  }
}
