internal import Glibc
internal import GrapevineCommandLine

/// Reads a node's instructions from standard input.
extension NodeSession {
  /// Blocks until the input has ended.
  ///
  /// The thread must block SIGTTIN, so that a read from the background doesn't stop the process.
  func readInput() {
    let interpreter = Interpreter(self, output: RequestOutput(print: emit))
    var input = InputLines()
    func execute(_ line: InputLines.Line) {
      output.queue.waitForRoom()
      guard !hasFailed else { return }
      interpreter.execute(line) { request in
        guard !StandardInput.isTerminal else { return }
        // A script can't see whether the node has joined, or whether its calls have ended.
        startup.wait()
        if request == .leave { interpreter.waitForCalls() }
      }
    }
    while File.wait(for: POLLIN, on: STDIN_FILENO) {
      switch StandardInput.read() {
      case .bytes(let bytes): input.consume(bytes).forEach(execute)
      case .nothing: break
      case .inBackground:
        // Another job is in the foreground. Sleep, or each of its keystrokes would wake the thread.
        MachineClock.sleep(.milliseconds(200))
      case .end where StandardInput.isTerminal:
        // Ctrl-D doesn't close a terminal, so keep reading.
        emit(.help)
      case .end:
        input.finish().map(execute)
        input = InputLines()
        guard Self.reopenInput() else { return }
      }
    }
  }

  /// Reopens a named pipe for its next writer and returns true; closes any other input.
  private static func reopenInput() -> Bool {
    var (info, first): (stat, CChar) = (stat(), 0)
    let path = "/proc/self/fd/0"
    let isNamed =
      fstat(STDIN_FILENO, &info) == 0 && info.st_mode & S_IFMT == S_IFIFO
      && readlink(path, &first, 1) == 1 && first == UInt8(ascii: "/")
    let pipe = isNamed ? open(path, O_RDONLY | O_NONBLOCK) : -1
    let next = pipe >= 0 ? pipe : open("/dev/null", O_RDONLY)
    dup2(next, STDIN_FILENO)
    close(next)
    return pipe >= 0
  }
}
