internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Stamps a node's lines with their time, and queues them for a reader; any thread may use it.
final class SessionOutput: Sendable {
  let queue: OutputQueue
  /// Whether the lines that nobody has asked for may show values and answers.
  let showsValues: Bool
  private let render: @Sendable (SessionLine) -> String
  private let isFinished: Locked<Bool> = Locked(false)

  /// Creates the output to a client's socket, or else to standard output.
  init(since start: Instant, isJSON: Bool, hidesValues: Bool = false, socket: File? = nil) {
    showsValues = !hidesValues && (isJSON || QueryOutput.standard.isTerminal)
    render = { line in
      let text = line.rendered(after: MachineClock.now.duration(since: start), isJSON: isJSON)
      return socket == nil ? ServiceManager.marked(text, as: line.level, for: STDOUT_FILENO) : text
    }
    queue = OutputQueue {
      _ = writeAll(socket?.descriptor ?? STDOUT_FILENO, $0)
    } notice: { [render] in
      render(SessionLine(droppedCount: $0))
    }
  }

  func emit(_ line: SessionLine) {
    isFinished.withLock { if !$0 { queue.append(render(line)) } }
  }

  func emit(set entry: Entry, of id: MemberID) {
    emit(showsValues ? SessionLine("set", entry, of: id) : SessionLine(sizeOf: entry, of: id))
  }

  /// Emits the last line, if there is one, and ignores all later ones.
  func finish(with line: SessionLine? = nil) {
    isFinished.withLock { if !exchange(&$0, with: true), let line { queue.append(render(line)) } }
  }
}
