internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Writes lines on a thread of its own, so that a stalled reader never blocks the node.
final class OutputQueue: Sendable {
  private struct State {
    var lines: [[UInt8]] = []
    /// The bytes that haven't been written yet.
    var size: Int = 0
    var droppedCount: Int = 0
    var isWriting: Bool = false
  }

  /// The number of queued bytes from which further lines are dropped.
  static let sizeLimit: Int = 8 << 20
  /// How long `flush` waits for a reader that takes nothing.
  static let patience: Duration = .seconds(2)
  static let standardOutput: OutputQueue = OutputQueue { _ = writeAll(STDOUT_FILENO, $0) }
  static let standardError: OutputQueue = OutputQueue { _ = writeAll(STDERR_FILENO, $0) }

  private let state: Locked<State> = Locked(State())
  private let write: @Sendable ([UInt8]) -> Void
  private let notice: @Sendable (_ droppedCount: Int) -> String

  /// Creates a queue for a blocking `write`; `notice` makes the line that replaces dropped ones.
  init(
    _ write: @escaping @Sendable ([UInt8]) -> Void,
    notice: @escaping @Sendable (Int) -> String = { "grapevine: lines dropped: \($0)\n" }
  ) {
    (self.write, self.notice) = (write, notice)
  }

  /// Queues a line without blocking; returns false if it is dropped.
  @discardableResult
  func append(_ line: String, sizeLimit: Int = sizeLimit) -> Bool {
    append(bytes: Array(line.utf8), sizeLimit: sizeLimit)
  }

  @discardableResult
  func append(bytes line: [UInt8], sizeLimit: Int = sizeLimit) -> Bool {
    state.withLock { state in
      guard state.size < sizeLimit, state.droppedCount == 0 else {
        state.droppedCount += 1
        return false
      }
      state.lines.append(line)
      state.size += line.count
      if !state.isWriting {
        state.isWriting = (try? NativeThread.start(name: "output", run)) != nil
      }
      return true
    }
  }

  /// Blocks while the queue is half full, so that the answers to instructions aren't dropped.
  func waitForRoom() {
    state.wait { $0.size < Self.sizeLimit / 2 && $0.droppedCount == 0 ? () : nil }
  }

  /// Blocks until all lines are written, or the reader has stalled.
  func flush() {
    while case let size = state.withLock({ $0.size }), size > 0 {
      guard state.wait(atMost: Self.patience, until: { $0.size < size ? true : nil }) == true
      else { return }
    }
  }

  private func run() {
    while let lines = nextLines() {
      for line in lines {
        // A pipe takes this much in one piece, so a job's own output can't split a usual line.
        for start in stride(from: 0, to: line.count, by: Int(PIPE_BUF)) {
          let piece = Array(line[start...].prefix(Int(PIPE_BUF)))
          write(piece)
          state.withLockNotifying { $0.size -= piece.count }
        }
      }
    }
  }

  private func nextLines() -> [[UInt8]]? {
    state.withLock { state in
      if state.droppedCount > 0 {
        let line = Array(notice(exchange(&state.droppedCount, with: 0)).utf8)
        state.lines.append(line)
        state.size += line.count
      }
      state.isWriting = !state.lines.isEmpty
      return state.isWriting ? exchange(&state.lines, with: []) : nil
    }
  }
}
