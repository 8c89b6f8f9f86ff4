internal import GrapevineCommandLine
internal import GrapevineTransport

/// Hands lines of instructions to an ``Executor``, and runs their calls in the background.
final class Interpreter: Sendable {
  /// The most messages and questions in progress; the next instruction of that kind waits.
  static let callLimit: Int = 64

  let executor: Executor
  private let callCount: Locked<Int> = Locked(0)

  init(_ session: NodeSession, output: RequestOutput) {
    executor = Executor(session.node, session: session, output: output)
  }

  /// Whether a subscription or a call may still print lines.
  var hasPendingOutput: Bool { executor.isSubscribed || callCount.withLock { $0 > 0 } }

  /// Blocks until each `send` and `ask` has printed its result.
  func waitForCalls() { callCount.wait { $0 == 0 ? () : nil } }

  /// Executes a line, and prints its error if it fails.
  func execute(_ line: InputLines.Line, willRun: (Request) throws -> Void) {
    do {
      guard case .complete(let bytes) = line else {
        throw UsageError("the line was ignored: it has more than \(InputLines.limit) bytes")
      }
      guard let request = try Request(instruction: bytes) else { return }
      try willRun(request)
      if let call = try executor.start(request) { run(call) }
    } catch {
      report(error)
    }
  }

  /// Starts `call` on the current thread, so that messages are sent in the order of the lines.
  private func run(_ call: @escaping Executor.Call) {
    callCount.wait { $0 < Self.callLimit ? () : nil }
    callCount.withLock { $0 += 1 }
    Task.immediate {
      do { _ = try await call() } catch { report(error) }
      callCount.withLockNotifying { $0 -= 1 }
    }
  }

  private func report(_ error: any Error) { try? executor.output.print(SessionLine(error: error)) }
}
