internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Stamps a node's lines with their time, and queues them for a reader; any thread may use it.
final class SessionOutput: Sendable {
  let queue: OutputQueue
  private let render: @Sendable (SessionLine) -> String
  private let isFinished: Locked<Bool> = Locked(false)

  init(since start: Instant, isJSON: Bool, write: @escaping @Sendable ([UInt8]) -> Void) {
    render = { $0.rendered(after: MachineClock.now.duration(since: start), isJSON: isJSON) }
    queue = OutputQueue(write) { [render] in render(SessionLine(droppedCount: $0)) }
  }

  func emit(_ line: SessionLine) {
    isFinished.withLock { if !$0 { queue.append(render(line)) } }
  }

  /// Emits the last line, if there is one, and ignores all later ones.
  func finish(with line: SessionLine? = nil) {
    isFinished.withLock { if !exchange(&$0, with: true), let line { queue.append(render(line)) } }
  }
}
