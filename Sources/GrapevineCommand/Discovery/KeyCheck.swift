internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Publishes a key only while a `--check` command succeeds.
struct KeyCheck: Sendable, Equatable {
  let key: String
  let value: [UInt8]
  /// The `/bin/sh` command line.
  let command: Argument

  /// How many characters of a failed command's output are shown.
  private static let outputLimit: Int = 200

  /// Decides on a check's health: by its first run, and later by several in a row.
  struct Results {
    let runCount: Int
    private(set) var isHealthy: Bool?
    private(set) var contraryCount: Int = 0

    mutating func record(hasPassed: Bool) {
      contraryCount = hasPassed == isHealthy ? 0 : contraryCount + 1
      if isHealthy == nil || contraryCount == runCount {
        (isHealthy, contraryCount) = (hasPassed, 0)
      }
    }
  }

  /// Repeats the check until the node has left, and prints each change of its result.
  func run(in session: NodeSession) async {
    var child = ChildCommand(shell: command, stopTimeout: .zero)
    child.variables = ["GRAPEVINE_NODE": session.node.name]
    let (timeout, pause) = (session.options.checkTimeout, session.options.checkInterval)
    var results = Results(runCount: session.options.checkRunCount)
    let health = CommandHealth(
      "check",
      key,
      cure: "mend the service, or the command of --check",
      on: session.node
    )
    while session.node.status == .active {
      await withTaskGroup(of: String?.self) { [child] group in
        group.addTask { await Self.failure(of: child) }
        group.addTask {
          try? await Task.sleep(for: timeout)
          return "the command was stopped after \(timeout.text) (--check-timeout)"
        }
        // Publish before the group waits for the command, which may be stuck in the kernel.
        let failure = await group.next() ?? nil
        group.cancelAll()
        let before = results.isHealthy
        results.record(hasPassed: failure == nil)
        if failure != nil || results.isHealthy == true { health.show(failure) }
        if before != results.isHealthy { publish(failure, wasSet: before == true, in: session) }
        if before == nil { session.startup.finishCheck() }
      }
      try? await Task.sleep(for: pause)
    }
  }

  private static func failure(of child: ChildCommand) async -> String? {
    do {
      let outcome = try await child.run(input: [], outputLimit: outputLimit, as: .reason)
      guard outcome.status != 0 else { return nil }
      let output = outcome.output.dropLast(outcome.output.last == UInt8(ascii: "\n") ? 1 : 0)
      return "the command exited with status \(outcome.status)"
        + (output.isEmpty ? "" : ": \(ByteText.formatted(Array(output), limit: outputLimit))")
    } catch {
      return "\(error)"
    }
  }

  private func publish(_ failure: String?, wasSet: Bool, in session: NodeSession) {
    let (node, output) = (session.node, session.output)
    do {
      guard let failure else {
        let entry = Entry(key: key, value: value, version: try node.set(key, value))
        return output.emit(set: entry, of: node.id)
      }
      let text = "\(ByteText.word(key)): \(failure)"
      output.emit(SessionLine("unhealthy", text, ["key": key, "reason": failure]))
      guard wasSet else { return }
      output.emit(SessionLine(deleted: key, version: try node.delete(key), of: node.id))
    } catch {
      if error.code != .left, error.code != .closed { output.emit(SessionLine(error: error)) }
    }
  }
}
