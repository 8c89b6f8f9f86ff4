internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Runs an `--on` command for each message and question on a topic.
struct TopicHandler: Sendable, Equatable {
  let topic: String
  /// The `/bin/sh` command line; message content is never interpolated into it.
  let command: Argument

  /// The time between SIGTERM and SIGKILL for a command that has timed out.
  private static let stopTimeout = Duration.seconds(1)

  /// Registers the command with `node`, limiting each run to `timeout`.
  ///
  /// - Returns: The task that handles messages. It ends once the node is closed and the queued
  ///   messages are handled or dropped.
  func install(on node: Node, timeout: Duration, _ log: SessionOutput) throws
    -> Task<Void, Never>
  {
    let (name, messages) = (node.name, try node.messages(topic))
    let health = CommandHealth(
      "handler",
      topic,
      cure: "mend its command, and send a message",
      on: node
    )
    try node.answer(topic) { try await handle($0, as: "question", on: name, timeout, log, health) }
    return Task {
      var (deadline, droppedCount) = (Instant.never, 0)
      for await notice in messages {
        if node.status != .active { deadline = min(deadline, MachineClock.now + timeout) }
        switch notice {
        case .missed(let count): log.emit(SessionLine(missed: count, on: topic))
        case .message where MachineClock.now >= deadline: droppedCount += 1
        case .message(let message):
          _ = try? await handle(message, as: "message", on: name, timeout, log, health)
        }
      }
      guard droppedCount > 0 else { return }
      log.emit(SessionLine(missed: droppedCount, on: topic))
    }
  }

  private func handle(
    _ message: ClusterMessage,
    as kind: String,
    on node: String,
    _ timeout: Duration,
    _ log: SessionOutput,
    _ health: CommandHealth
  ) async throws -> [UInt8] {
    let variables = [
      "GRAPEVINE_TOPIC": topic, "GRAPEVINE_SENDER": message.sender.name, "GRAPEVINE_NODE": node,
      "GRAPEVINE_KIND": kind,
    ]
    let sender = "\(kind) of \(ByteText.word(message.sender.name))"
    do {
      let use: ChildCommand.OutputUse = kind == "question" ? .answer : .log
      let outcome = try await run(on: message.payload, as: use, variables, timeout)
      let output = Array(outcome.output.prefix(ClusterMessage.payloadSizeLimit))
      health.show(outcome.warning)
      if let warning = outcome.warning {
        log.emit(SessionLine(warning: "\(ByteText.word(topic)): \(warning)", ["topic": topic]))
      }
      let isShown = log.showsValues
      let text =
        isShown
        ? "\(sender), output \(ByteText.formatted(output, limit: 100))"
        : "\(sender), output (\(NumberText.bytes(output.count)))"
      let fields = message.sender.fields.adding(isShown ? output.fields : ["size": output.count])
      log.emit(SessionLine("handled", topic: topic, text, fields))
      return output
    } catch {
      health.show("\(error)")
      let fields = message.sender.fields.adding(["reason": "\(error)"])
      log.emit(SessionLine("failed", topic: topic, "\(sender): \(error)", fields))
      throw error
    }
  }

  private func run(
    on input: [UInt8],
    as use: ChildCommand.OutputUse,
    _ variables: [String: String],
    _ timeout: Duration
  )
    async throws -> ChildCommand.Outcome
  {
    let limit = ClusterMessage.payloadSizeLimit
    var child = ChildCommand(shell: command, stopTimeout: Self.stopTimeout)
    child.variables = variables
    let outcome = try await withThrowingTaskGroup(of: ChildCommand.Outcome.self) { group in
      group.addTask { [child] in try await child.run(input: input, outputLimit: limit, as: use) }
      group.addTask {
        guard (try? await Task.sleep(for: timeout)) != nil else {
          throw CommandError("the command was stopped, as nobody waits for it any more")
        }
        throw CommandError("the command was stopped after \(timeout.text) (--on-timeout)")
      }
      defer { group.cancelAll() }
      return try await group.next()
    }
    guard let outcome, outcome.output.count <= limit || use == .log else {
      throw CommandError("the command printed more than \(limit) bytes")
    }
    guard outcome.status == 0 else {
      throw CommandError("the command exited with status \(outcome.status)")
    }
    return outcome
  }
}
